
/* With LD_PRELOAD: the kernel reports a round trip of 20 ms for every socket. */

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>


int
getsockopt(int fd, int level, int name, void *value, socklen_t *len)
{
    if (syscall(SYS_getsockopt, fd, level, name, value, len) != 0) {
        return -1;
    }

    if (level == IPPROTO_TCP && name == TCP_INFO) {
        ((struct tcp_info *) value)->tcpi_rtt = 20000;
    }

    return 0;
}
