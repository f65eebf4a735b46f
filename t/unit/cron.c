
/*
 * Cron expressions: their syntax, clock changes in three zones, and random ones
 * against a search that asks libc about every minute.  Every zone of the
 * database must have the offsets that libc reads from it.
 */

#include "unit.h"
#include "cron/ngx_queues_base_cron.h"
#include "text/ngx_queues_base_moment.h"
#include "text/ngx_queues_base_text.h"

#include <glob.h>


#define ZONES   "/usr/share/zoneinfo/"
#define DAY     86400
#define WINDOW  (3 * DAY)


/* what the search knows of an expression; the parser does not fill it */
typedef struct {
    char    text[256];
    u_char  has[5][60];
    int     is_star[5];
    int     last_day;           /* "L" */
    int     week;               /* of week_day: 1 to 5, -1 for the last, or 0 */
    int     week_day;
    int     both_days;          /* "+" */
} expression_t;


static const struct {
    const char  *zone;
    const char  *cron;
    const char  *after;
    const char  *runs[4];       /* UTC */
} cases[] = {
    { "UTC", "0 9 * * mon-fri", "2027-01-01T09:00",
      { "2027-01-04T09:00", "2027-01-05T09:00" } },
    { "UTC", " 0\t0  13 * FRI ", "2027-01-07",
      { "2027-01-08", "2027-01-13", "2027-01-15" } },
    { "UTC", "0 0 * * fri-sun/2", "2027-01-01",
      { "2027-01-03", "2027-01-08" } },
    { "UTC", "0 0 31 * *", "2027-01-31", { "2027-03-31", "2027-05-31" } },
    { "UTC", "0 0 29 feb *", "2096-02-29", { "2104-02-29", "2108-02-29" } },
    { "UTC", "0 0 30 2 7", "2027-01-01", { "2027-02-07" } },
    { "UTC", "59 23 31 dec *", "2027-12-31T23:58:59", { "2027-12-31T23:59" } },

    { "UTC", "@hourly", "2027-01-01", { "2027-01-01T01:00" } },
    { "UTC", " @DAILY ", "2027-01-01", { "2027-01-02", "2027-01-03" } },
    { "UTC", "@midnight", "2027-01-01", { "2027-01-02", "2027-01-03" } },
    { "UTC", "@weekly", "2027-01-01", { "2027-01-03", "2027-01-10" } },
    { "UTC", "@monthly", "2027-01-01", { "2027-02-01", "2027-03-01" } },
    { "UTC", "@yearly", "2027-01-01", { "2028-01-01" } },
    { "UTC", "@annually", "2027-01-01", { "2028-01-01" } },
    { "UTC", "40/15 * * * *", "2027-01-01",
      { "2027-01-01T00:40", "2027-01-01T00:55", "2027-01-01T01:40" } },
    { "UTC", "0 0 * * wed/2", "2027-01-01",
      { "2027-01-03", "2027-01-06", "2027-01-08" } },
    { "UTC", "0 0 ? * MON", "2027-01-01", { "2027-01-04", "2027-01-11" } },
    { "UTC", "0 0 5 * ?", "2027-01-01", { "2027-01-05", "2027-02-05" } },
    { "UTC", "0 0 L feb *", "2027-01-01", { "2027-02-28", "2028-02-29" } },
    { "UTC", "0 0 l,15 * *", "2100-02-01",
      { "2100-02-15", "2100-02-28", "2100-03-15" } },
    { "UTC", "0 0 * * MON#1,7#3", "2027-01-01",
      { "2027-01-04", "2027-01-17", "2027-02-01" } },
    { "UTC", "0 0 * * FRIL,7l", "2027-01-01",
      { "2027-01-29", "2027-01-31", "2027-02-26" } },
    { "UTC", "0 0 * feb mon#5", "2072-02-29", { "2112-02-29" } },
    { "UTC", "0 0 L * 1#1", "2027-01-01", { "2027-01-04", "2027-01-31" } },
    { "UTC", "0 0 13 * +fri", "2027-01-01", { "2027-08-13", "2028-10-13" } },
    { "UTC", "0 0 1-7 * +*/7", "2027-01-01", { "2027-01-03", "2027-02-07" } },

    /* 02:00 becomes 03:00 on March 28, and 03:00 becomes 02:00 on October 31 */
    { "Europe/Berlin", "15,45 2 * * *", "2027-03-27T01:30",
      { "2027-03-27T01:45", "2027-03-28T01:00", "2027-03-29T00:15" } },
    { "Europe/Berlin", "30 * * * *", "2027-03-28",
      { "2027-03-28T00:30", "2027-03-28T01:30" } },
    { "Europe/Berlin", "30 2 * * *", "2027-10-31",
      { "2027-10-31T00:30", "2027-11-01T01:30" } },
    { "Europe/Berlin", "30 * * * *", "2027-10-31",
      { "2027-10-31T00:30", "2027-10-31T01:30", "2027-10-31T02:30" } },
    { "Europe/Berlin", "30 2 * mar,oct sunL", "2027-01-01",
      { "2027-03-28T01:00", "2027-10-31T00:30", "2028-03-26T01:00" } },

    /* 02:00 becomes 01:30 on April 4, and 02:00 becomes 02:30 on October 3 */
    { "Australia/Lord_Howe", "45 1 * * *", "2027-04-03",
      { "2027-04-03T14:45", "2027-04-04T15:15" } },
    { "Australia/Lord_Howe", "45 * * * *", "2027-04-03T14:00",
      { "2027-04-03T14:45", "2027-04-03T15:15", "2027-04-03T16:15" } },
    { "Australia/Lord_Howe", "15 2 * * *", "2027-10-02",
      { "2027-10-02T15:30", "2027-10-03T15:15" } },
    { "Australia/Lord_Howe", "15 * * * *", "2027-10-02T14:00",
      { "2027-10-02T14:45", "2027-10-02T16:15" } },

    /* in 2025, 24:00 became 23:00 on April 5, and 01:00 on September 7 */
    { "America/Santiago", "30 23 * * sat", "2025-04-05",
      { "2025-04-06T02:30", "2025-04-13T03:30" } },
    { "America/Santiago", "0 0 * * sun", "2025-09-06",
      { "2025-09-07T04:00", "2025-09-14T03:00" } },

    /* after the table, winter time stays */
    { "Europe/Berlin", "0 12 1 jul *", "2099-01-01",
      { "2099-07-01T10:00", "2100-07-01T11:00" } }
};


static const char  *invalid[][2] = {
    { "", "five fields" }, { "* * * *", "five fields" },
    { "* * * * * *", "five fields" }, { "0 0 9 ? * MON", "seconds" },
    { "0 9 * * * 2027", "a year" }, { "0 9 * * * monitor", "command" },
    { "0 9 * * * root /bin/x", "command" }, { "@daily /bin/x", "command" },
    { "@reboot /bin/x", "node starts" }, { "@every 5m", "every=" },
    { "@", "@hourly" }, { "@dail", "@hourly" },
    { "60 * * * *", "minute" }, { "5-1 * * * *", "minute" },
    { "*/0 * * * *", "minute" }, { "*/61 * * * *", "minute" },
    { "5/ * * * *", "minute" }, { "1, * * * *", "minute" },
    { "-1 * * * *", "minute" }, { "001 * * * *", "minute" },
    { "* 24 * * *", "hour" }, { "* mon * * *", "hour" },
    { "* * 0 * *", "of the month" }, { "* * L-2 * *", "not supported" },
    { "* * LW * *", "not supported" }, { "* * 15W * *", "not supported" },
    { "* * 5-L * *", "of the month" }, { "* * L/2 * *", "of the month" },
    { "? * * * *", "minute" }, { "* * * ? *", "the month must" },
    { "L * * * *", "minute" }, { "* * +1 * 1", "of the month" },
    { "* * ?/2 * 1", "of the month" }, { "* * * 13 *", "the month must" },
    { "* * * january *", "the month must" }, { "* * * * 8", "week" },
    { "* * * * sat-mon", "week" }, { "* * * * 1#6", "week" },
    { "* * * * 1#0", "week" }, { "* * * * L", "week" },
    { "* * * * 1-5#1", "week" }, { "* * * * 1#1/2", "week" },
    { "* * * * 99L", "week" }, { "* * * * +", "week" },
    { "* * * * 1,+2", "week" }, { "0 0 8 * +mon#1", "never" },
    { "0 0 30,31 2 *", "never" }, { "0 0 31 4,6,9,11 *", "never" }
};


static ngx_queues_base_period_t  periods[NGX_QUEUES_BASE_ZONE_PERIODS];
static ngx_queues_base_zone_t    zone = { .periods = periods };


static ngx_str_t
str(const char *text)
{
    return (ngx_str_t) { strlen(text), (u_char *) text };
}


static int64_t
seconds(const char *text)
{
    uint64_t   ms;
    ngx_str_t  value = str(text);

    if (ngx_queues_base_moment_parse(&value, &ms) != NGX_OK) {
        abort();
    }

    return (int64_t) (ms / 1000);
}


/* also makes it libc's zone */

static void
use_zone(const char *name, u_char *file, size_t size)
{
    if (setenv("TZ", name, 1) != 0
        || ngx_queues_base_zone_parse(&zone, &(ngx_str_t) { size, file })
           != NGX_OK)
    {
        abort();
    }

    tzset();
}


static const ngx_queues_base_zone_t *
load(const char *name)
{
    char    path[256];
    FILE   *file;
    u_char  content[16384];

    snprintf(path, sizeof(path), ZONES "%s", name);

    file = fopen(path, "rb");
    if (file == NULL) {
        abort();
    }

    use_zone(name, content, fread(content, 1, sizeof(content), file));
    fclose(file);

    return strcmp(name, "UTC") == 0 ? NULL : &zone;
}


static void
test_cases(void)
{
    size_t                  i, k;
    int64_t                 time;
    ngx_str_t               text;
    ngx_uint_t              ok;
    const char             *rule;
    ngx_queues_base_cron_t  cron = { 0 };

    for (i = 0; i < UNIT_ROWS(cases); i++) {
        if (i == 0 || strcmp(cases[i].zone, cases[i - 1].zone) != 0) {
            cron.zone = load(cases[i].zone);
        }

        text = str(cases[i].cron);
        ok = (ngx_queues_base_cron_parse(&cron, &text) == NULL);
        time = seconds(cases[i].after);

        for (k = 0; ok && cases[i].runs[k]; k++) {
            time = ngx_queues_base_cron_next(&cron, time);
            ok = (time == seconds(cases[i].runs[k]));
        }

        unit_ok(ok, cases[i].zone, &text);
    }

    for (i = 0; i < UNIT_ROWS(invalid); i++) {
        text = str(invalid[i][0]);
        rule = ngx_queues_base_cron_parse(&cron, &text);

        unit_ok(rule && strstr(rule, invalid[i][1]), "rejected", &text);
    }
}


static void
test_ranges(void)
{
    ngx_str_t               text = ngx_string("* * * * *");
    ngx_queues_base_cron_t  cron = { .every = 300 };

    unit_ok(ngx_queues_base_cron_next(&cron, 599) == 600
            && ngx_queues_base_cron_next(&cron, 600) == 900,
            "an interval", NULL);
    unit_ok(ngx_queues_base_cron_latest(&cron, 300, 1200) == 1200
            && ngx_queues_base_cron_latest(&cron, 300, 599) == 0
            && ngx_queues_base_cron_latest(&cron, 900, 600) == 0,
            "its latest run", NULL);
    unit_ok(ngx_queues_base_cron_count(&cron, 300, 30000000) == 99999,
            "its count is exact", NULL);

    cron.every = 0;

    unit_ok(ngx_queues_base_cron_parse(&cron, &text) == NULL
            && ngx_queues_base_cron_latest(&cron, 0, 1800000059) == 1800000000
            && ngx_queues_base_cron_count(&cron, 0, 1800000059)
               == NGX_QUEUES_BASE_CRON_COUNT_MAX,
            "decades of downtime", NULL);
}


/* the first item of a list has the value "near", so that runs are likely */

static void
random_field(expression_t *e, int field, int near)
{
    int    items, min, max, first, last, step;
    char  *p;

    static const int  ranges[5][2] = {
        { 0, 59 }, { 0, 23 }, { 1, 31 }, { 1, 12 }, { 0, 6 }
    };

    min = ranges[field][0];
    max = ranges[field][1];

    items = (int) (unit_random() % 4);
    e->is_star[field] = (items == 0);

    p = e->text + strlen(e->text);

    if (items == 0) {
        memset(e->has[field], 1, sizeof(e->has[field]));
        memcpy(p, "* ", sizeof("* "));
    }

    if (items && field == 2 && unit_random() % 2) {
        e->last_day = 1;
        p += sprintf(p, "L,");
    }

    if (items && field == 4 && unit_random() % 4 == 0) {
        e->both_days = 1;
        p += sprintf(p, "+");
    }

    if (items && field == 4 && unit_random() % 2) {
        e->week_day = (near + 1) % 7;
        e->week = unit_random() % 2 ? -1 : 1 + (int) (unit_random() % 5);

        p += e->week < 0 ? sprintf(p, "%dL,", e->week_day)
                         : sprintf(p, "%d#%d,", e->week_day, e->week);
    }

    for (first = near; items; items--) {
        last = unit_random() % 2
               ? first : first + (int) (unit_random() % (max - first + 1));
        step = 1 + (int) (unit_random() % 5);

        p += first == last ? sprintf(p, "%d", first)
                           : sprintf(p, "%d-%d/%d", first, last, step);
        p += sprintf(p, items > 1 ? "," : " ");

        for ( /* void */ ; first <= last; first += step) {
            e->has[field][first] = 1;
        }

        first = min + (int) (unit_random() % (max - min + 1));
    }
}


static int
is_in_month(time_t local, int days_later, int month)
{
    struct tm  tm;

    local += (time_t) days_later * DAY;

    return gmtime_r(&local, &tm)->tm_mon == month;
}


static int
matches(expression_t *e, time_t local)
{
    int        by_date, by_weekday;
    struct tm  tm;

    gmtime_r(&local, &tm);

    by_date = e->has[2][tm.tm_mday]
              || (e->last_day && !is_in_month(local, 1, tm.tm_mon));
    by_weekday = e->has[4][tm.tm_wday];

    if (e->week && e->week_day == tm.tm_wday) {
        by_weekday |= e->week < 0
                      ? !is_in_month(local, 7, tm.tm_mon)
                      : is_in_month(local, -7 * (e->week - 1), tm.tm_mon)
                        && !is_in_month(local, -7 * e->week, tm.tm_mon);
    }

    return e->has[0][tm.tm_min] && e->has[1][tm.tm_hour]
           && e->has[3][tm.tm_mon + 1]
           && (e->is_star[2] || e->is_star[4] || e->both_days
               ? by_date && by_weekday : by_date || by_weekday);
}


/*
 * Walks through the window like a cron daemon.  With fixed hours, it handles
 * each local minute once, as soon as the clock has reached it.  Returns the
 * number of runs, or -1 if a function disagrees.
 */

static int
compare(expression_t *e, ngx_queues_base_cron_t *cron, time_t start)
{
    int        runs, is_due, is_fixed;
    time_t     now, local, handled, previous;
    struct tm  tm;

    is_fixed = (memchr(e->has[1], 0, 24) != NULL);

    localtime_r(&start, &tm);
    handled = start + tm.tm_gmtoff;
    previous = start;
    runs = 0;

    for (now = start + 60; now <= start + WINDOW; now += 60) {
        localtime_r(&now, &tm);
        local = now + tm.tm_gmtoff;

        is_due = !is_fixed && matches(e, local);

        while (is_fixed && handled < local) {
            handled += 60;
            is_due |= matches(e, handled);
        }

        if (!is_due) {
            continue;
        }

        if (ngx_queues_base_cron_next(cron, previous) != now
            || ngx_queues_base_cron_next(cron, now - 1) != now
            || ngx_queues_base_cron_next(cron,
                            previous + unit_random() % (now - previous)) != now)
        {
            return -1;
        }

        previous = now;
        runs++;
    }

    now = start + WINDOW;

    return ngx_queues_base_cron_count(cron, start, now) == runs
           && ngx_queues_base_cron_latest(cron, start, now)
              == (runs ? previous : 0)
           ? runs : -1;
}


static void
test_random(const char *name, ngx_uint_t has_changes)
{
    int                     i, runs, total;
    time_t                  middle, near;
    ngx_str_t               text;
    struct tm               tm;
    expression_t            e;
    ngx_queues_base_cron_t  cron = { .zone = load(name) };

    text = str(name);
    unit_ok((zone.changes >= 100) == has_changes, "the zone's changes", &text);

    for (runs = 0, total = 0, i = 0; i < 60 && runs >= 0; i++) {
        middle = zone.changes && i % 4
                 ? zone.periods[1 + unit_random() % zone.changes].start
                 : 1740000000 + (time_t) (unit_random() % 38000000) * 60;

        /* within an hour of the change, on the clock before it */

        near = middle - DAY;
        localtime_r(&near, &tm);
        near = middle + tm.tm_gmtoff - 3600 + unit_random() % 7200;
        gmtime_r(&near, &tm);

        memset(&e, 0, sizeof(e));

        random_field(&e, 0, tm.tm_min);
        random_field(&e, 1, tm.tm_hour);
        random_field(&e, 2, tm.tm_mday);
        random_field(&e, 3, tm.tm_mon + 1);
        random_field(&e, 4, tm.tm_wday);

        text = str(e.text);

        runs = ngx_queues_base_cron_parse(&cron, &text)
               ? -1 : compare(&e, &cron, middle - DAY);
        total += runs;
    }

    if (runs >= 0) {
        text = str(name);
    }

    unit_ok(runs >= 0 && total > 1000, "the search finds the same runs", &text);
}


static int
has_offset(time_t time, int64_t offset)
{
    struct tm  tm;

    return localtime_r(&time, &tm) && tm.tm_gmtoff == offset;
}


/* at both ends of each period, and every 100 days */

static int
agrees_with_libc(void)
{
    int         ok;
    int64_t     time, end;
    ngx_uint_t  i;

    for (ok = 1, i = 0; i <= zone.changes; i++) {
        time = i ? periods[i].start : NGX_QUEUES_BASE_ZONE_FROM;
        end = i < zone.changes ? periods[i + 1].start
                               : NGX_QUEUES_BASE_ZONE_UNTIL;

        for ( /* void */ ; time < end; time += 100 * DAY) {
            ok &= has_offset(time, periods[i].offset);
        }

        ok &= has_offset(end - 1, periods[i].offset);
    }

    return ok;
}


static void
test_database(void)
{
    int        ok;
    size_t     i;
    glob_t     found;
    ngx_str_t  name = str("");

    ok = glob(ZONES "[A-Z]*", GLOB_MARK, NULL, &found) == 0
         && glob(ZONES "[A-Z]*/*", GLOB_MARK|GLOB_APPEND, NULL, &found) == 0
         && glob(ZONES "[A-Z]*/*/*", GLOB_MARK|GLOB_APPEND, NULL, &found) == 0;

    for (i = 0; ok && i < found.gl_pathc; i++) {
        name = str(found.gl_pathv[i] + sizeof(ZONES) - 1);

        if (name.data[name.len - 1] != '/') {
            load((char *) name.data);
            ok = agrees_with_libc();
        }
    }

    unit_ok(ok && i > 400, "every zone has libc's offsets", &name);
    globfree(&found);
}


/* a file with one type and no transitions, so that only its footer counts */

static void
test_footer(const char *rules)
{
    int        len;
    u_char     file[200] = { 'T', 'Z', 'i', 'f', '2', [39] = 1 };
    ngx_str_t  text = str(rules);

    memcpy(file + 50, file, 50);
    len = snprintf((char *) file + 100, 100, "\n%s\n", rules);

    use_zone(rules, file, 100 + len);
    unit_ok(agrees_with_libc(), "a footer", &text);
}


int
main(void)
{
    test_database();
    test_footer("<+1030>-10:30<+11>-11,M10.1.0,M4.5.6/-1:30:15");
    test_footer("AAA3BBB,J59/24,J263");
    test_footer("AAA+3BBB,59,300/50");

    test_cases();
    test_ranges();

    test_random("UTC", 0);
    test_random("Asia/Kathmandu", 0);
    test_random("Europe/Berlin", 1);
    test_random("Australia/Lord_Howe", 1);
    test_random("America/Santiago", 1);
    test_random("Antarctica/Troll", 1);

    return unit_done();
}
