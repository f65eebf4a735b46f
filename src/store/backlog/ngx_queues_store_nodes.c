
/* A round writes this node's token, lists all tokens, and calls Redis. */

#include "ngx_queues_store_nodes.h"
#include "ngx_queues_store_faults.h"
#include "ngx_queues_store_tokens.h"
#include "../core/ngx_queues_store_call.h"
#include "../global/ngx_queues_store_global.h"


/* for a token that is replaced, its first stamp, and its first write */
#define NGX_QUEUES_NODES_CALLS  3


typedef struct {
    ngx_queues_nodes_action_e    action;
    ngx_queues_nodes_done_pt     done;
    void                        *data;
    ngx_atomic_uint_t            token;
    uint64_t                     writing;   /* the stamp; 0: none */
    uint64_t                     previous;  /* the last one that was written */
    ngx_uint_t                   calls;
    ngx_uint_t                   surveys;   /* it also looks for folders */
} ngx_queues_nodes_round_t;


typedef struct {
    ngx_str_t                    token;
    uint64_t                     stamp;
} ngx_queues_nodes_file_t;


typedef struct {
    ngx_str_t                    directory;
    ngx_str_t                    token;
    uint64_t                     written;
    uint64_t                     keep;      /* ms */
    ngx_uint_t                   adopt;
    ngx_uint_t                   is_empty;
    ngx_queues_list_t            files;     /* ngx_queues_nodes_file_t */
} ngx_queues_nodes_args_t;


typedef struct {
    uint64_t                     stamp;     /* 0: take another token */
    ngx_queues_nodes_verdict_t   verdict;
    ngx_queues_list_t            retired;   /* ngx_str_t */
} ngx_queues_nodes_reply_t;


static ngx_int_t ngx_queues_nodes_begin(ngx_queues_nodes_round_t *round);
static ngx_int_t ngx_queues_nodes_list(ngx_queues_nodes_round_t *round);


static ngx_str_t  ngx_queues_nodes_key = ngx_string(NGX_QUEUES_STORE_KNOWN);


static const ngx_queues_function_t  ngx_queues_nodes_function = {
    .name = "nodes_compare",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_nodes_args_t, directory, TEXT),
        ngx_queues_column(ngx_queues_nodes_args_t, token, TEXT),
        ngx_queues_column(ngx_queues_nodes_args_t, written, UINT),
        ngx_queues_column(ngx_queues_nodes_args_t, keep, UINT),
        ngx_queues_column(ngx_queues_nodes_args_t, adopt, FLAG),
        ngx_queues_column(ngx_queues_nodes_args_t, is_empty, FLAG),
        ngx_queues_column_rows(ngx_queues_nodes_args_t, files, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_nodes_file_t, token, TEXT),
                ngx_queues_column(ngx_queues_nodes_file_t, stamp, UINT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_nodes_reply_t, stamp, UINT),
        ngx_queues_column(ngx_queues_nodes_reply_t, verdict.unseen, UINT),
        ngx_queues_column(ngx_queues_nodes_reply_t, verdict.foreign, UINT),
        ngx_queues_column(ngx_queues_nodes_reply_t, verdict.dropped, UINT),
        ngx_queues_column(ngx_queues_nodes_reply_t, verdict.is_unshared, FLAG),
        ngx_queues_column(ngx_queues_nodes_reply_t, verdict.may_remove, FLAG),
        ngx_queues_column_rows(ngx_queues_nodes_reply_t, retired, ROWS,
            ngx_queues_columns(ngx_queues_column_value(token, TEXT))))
};


/* it has the files that this worker's next renewal removes */
static ngx_queues_tokens_renewal_t  ngx_queues_nodes_renewal;


/* Of the workers that find the same token useless, the first replaces it. */

static void
ngx_queues_nodes_replace_token(ngx_atomic_uint_t old)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;

    ngx_str_t          *id;
    ngx_atomic_uint_t   token;

    id = ngx_queues_files_directory_id();

    if (id && ngx_queues_store_random((u_char *) &token, sizeof(token)) == NGX_OK
        && ngx_atomic_cmp_set(&volume->token, old, token | 1))
    {
        volume->issued = 0;
        volume->written = 0;
        ngx_memcpy(volume->directory, id->data, sizeof(volume->directory));
    }
}


static ngx_uint_t
ngx_queues_nodes_has_token(void)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;

    ngx_str_t  *id;

    id = ngx_queues_files_directory_id();

    return id && volume->token
           && ngx_memcmp(volume->directory, id->data, id->len) == 0;
}


void
ngx_queues_nodes_join(void)
{
    if (!ngx_queues_nodes_has_token()) {
        ngx_queues_nodes_replace_token(ngx_queues_stat_node->volume.token);
    }
}


ngx_uint_t
ngx_queues_nodes_is_announced(void)
{
    return ngx_queues_nodes_has_token() && ngx_queues_stat_node->volume.written;
}


static void
ngx_queues_nodes_print_token(u_char *name, ngx_atomic_uint_t token)
{
    ngx_sprintf(name, "%016xL%Z", (uint64_t) token);
}


static void
ngx_queues_nodes_end(ngx_queues_nodes_round_t *round,
    const ngx_queues_nodes_verdict_t *verdict)
{
    if (round->done) {
        round->done(round->data, verdict);
    }

    ngx_free(round);
}


static void
ngx_queues_nodes_fail(ngx_queues_nodes_round_t *round, const char *problem)
{
    ngx_queues_nodes_end(round,
                         &(ngx_queues_nodes_verdict_t) { .problem = problem });
}


static void
ngx_queues_nodes_repeat(ngx_queues_nodes_round_t *round)
{
    if (++round->calls == NGX_QUEUES_NODES_CALLS
        || ngx_queues_nodes_begin(round) != NGX_OK)
    {
        ngx_queues_nodes_fail(round, "this node could not write its token");
    }
}


static void
ngx_queues_nodes_report(const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_str_t *path = &ngx_queues_conf_backlog_path()->name;

    if (verdict->is_unshared || verdict->unseen == 0) {
        ngx_queues_stat_node->volume.is_unshared = verdict->is_unshared;
    }

    if (verdict->is_unshared) {
        ngx_queues_fault_raise(NGX_QUEUES_STAT_FAULT_UNSHARED, 0,
                               "\"%V\" lacks the latest writes of %uL running "
                               "or stopped node%s", path, verdict->unseen,
                               verdict->unseen == 1 ? "" : "s");

    } else if (verdict->unseen == 0) {
        ngx_queues_fault_clear(NGX_QUEUES_STAT_FAULT_UNSHARED, 0);
    }

    if (verdict->foreign) {
        ngx_queues_fault_raise(NGX_QUEUES_STAT_FAULT_FOREIGN, 0,
                               "\"%V\" has writes of %uL node%s that this Redis "
                               "has not recorded", path, verdict->foreign,
                               verdict->foreign == 1 ? "" : "s");

    } else {
        ngx_queues_fault_clear(NGX_QUEUES_STAT_FAULT_FOREIGN, 0);
    }
}


static void
ngx_queues_nodes_note_retired(const ngx_queues_list_t *retired)
{
    ngx_queues_tokens_renewal_t *renewal = &ngx_queues_nodes_renewal;
    ngx_str_t *names = retired->elts;

    u_char      *name;
    ngx_uint_t   i;

    renewal->nretired = 0;

    for (i = 0; i < ngx_min(retired->nelts, NGX_QUEUES_TOKENS_REMOVED); i++) {
        name = renewal->retired[renewal->nretired].name;

        if (names[i].len == NGX_QUEUES_TOKEN_LEN) {
            *ngx_cpymem(name, names[i].data, names[i].len) = '\0';
            renewal->nretired += ngx_queues_token_is_name(name);
        }
    }
}


static void
ngx_queues_nodes_replied(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_nodes_round_t *round = data;
    ngx_queues_nodes_reply_t *reply = result->reply;
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;

    ngx_uint_t  is_unfinished;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_store_background_done("compare the backlog's nodes", result);
        ngx_queues_nodes_fail(round, "Redis could not compare the nodes");
        return;
    }

    if (reply->stamp == 0) {
        ngx_queues_nodes_replace_token(round->token);

    } else if (round->token == volume->token) {
        volume->issued = ngx_max(volume->issued, reply->stamp);
        volume->written = ngx_max(volume->written, round->writing);
    }

    is_unfinished = reply->stamp == 0
                    || (round->action == NGX_QUEUES_NODES_RENEW
                        && !volume->written);

    if (is_unfinished) {
        ngx_queues_nodes_repeat(round);
        return;
    }

    /* a directory without messages needs no adoption */

    if (reply->verdict.foreign && !round->surveys) {
        round->surveys = 1;

        if (ngx_queues_nodes_list(round) == NGX_OK) {
            return;
        }
    }

    reply->verdict.problem = NULL;

    ngx_queues_nodes_note_retired(&reply->retired);
    ngx_queues_nodes_report(&reply->verdict);
    ngx_queues_nodes_end(round, &reply->verdict);
}


static void
ngx_queues_nodes_listed(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_nodes_round_t *round = data;
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;
    ngx_queues_tokens_listing_t *listing = (void *) result->body.data;

    u_char                   name[NGX_QUEUES_TOKEN_LEN + 1];
    uint64_t                 own_stamp;
    ngx_uint_t               i;
    ngx_queues_nodes_args_t  args;

    static ngx_queues_nodes_file_t  files[NGX_QUEUES_TOKENS_LISTED];

    if (result->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_nodes_fail(round, result->cause);
        return;
    }

    if (round->token != volume->token || !ngx_queues_nodes_has_token()) {
        ngx_queues_nodes_fail(round, "this node's token has just changed");
        return;
    }

    ngx_queues_nodes_print_token(name, round->token);

    /* a listing that is cut off proves nothing about this node's file */

    own_stamp = listing->n < NGX_QUEUES_TOKENS_LISTED ? 0 : round->previous;

    for (i = 0; i < listing->n; i++) {
        files[i].token = (ngx_str_t) { NGX_QUEUES_TOKEN_LEN,
                                       listing->tokens[i].name };
        files[i].stamp = listing->tokens[i].stamp;

        if (ngx_strcmp(listing->tokens[i].name, name) == 0) {
            own_stamp = files[i].stamp;
        }
    }

    /* the old token then counts as that of a stopped node */

    if (ngx_queues_token_is_stale(own_stamp, round->previous)) {
        volume->is_unshared = 1;
        ngx_queues_nodes_replace_token(round->token);
        ngx_queues_nodes_repeat(round);
        return;
    }

    args.directory = *ngx_queues_files_directory_id();
    args.token = (ngx_str_t) { NGX_QUEUES_TOKEN_LEN, name };
    args.written = ngx_max(volume->written, round->writing);
    args.keep = ngx_queues_conf_backlog_path()->keep;
    args.adopt = (round->action == NGX_QUEUES_NODES_ADOPT);
    args.is_empty = listing->is_empty;
    args.files = (ngx_queues_list_t) { files, listing->n };

    if (ngx_queues_store_invoke(&ngx_queues_nodes_function,
                                &ngx_queues_nodes_key, &args,
                                ngx_queues_nodes_replied, round)
        != NGX_OK)
    {
        ngx_queues_nodes_fail(round, "the worker is out of memory");
    }
}


static ngx_int_t
ngx_queues_nodes_list(ngx_queues_nodes_round_t *round)
{
    return ngx_queues_files_submit(NGX_QUEUES_FILES_LIST,
                                   NGX_QUEUES_TOKENS_FOLDER,
                                   round->surveys ? ngx_queues_tokens_survey
                                                  : ngx_queues_tokens_list,
                                   NULL, sizeof(ngx_queues_tokens_listing_t),
                                   ngx_queues_nodes_listed, round);
}


/* A token advances in Redis only after its file is synced. */

static void
ngx_queues_nodes_renewed(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_nodes_round_t *round = data;

    if (result->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_nodes_fail(round, result->cause);

    } else if (ngx_queues_nodes_list(round) != NGX_OK) {
        ngx_queues_nodes_fail(round, "the worker is out of memory");
    }
}


static ngx_int_t
ngx_queues_nodes_begin(ngx_queues_nodes_round_t *round)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;
    ngx_queues_tokens_renewal_t *renewal = &ngx_queues_nodes_renewal;

    ngx_queues_nodes_join();

    round->token = volume->token;
    round->previous = volume->written;
    round->writing = round->action == NGX_QUEUES_NODES_RENEW ? volume->issued : 0;

    if (round->writing == 0) {
        return ngx_queues_nodes_list(round);
    }

    ngx_queues_nodes_print_token(renewal->own.name, round->token);

    renewal->own.stamp = round->writing;
    renewal->previous = round->previous;

    return ngx_queues_files_submit(NGX_QUEUES_FILES_TOKEN,
                                   NGX_QUEUES_TOKENS_FOLDER,
                                   ngx_queues_tokens_renew, renewal,
                                   sizeof(ngx_queues_tokens_renewal_t),
                                   ngx_queues_nodes_renewed, round);
}


ngx_int_t
ngx_queues_nodes_compare(ngx_queues_nodes_action_e action,
    ngx_queues_nodes_done_pt done, void *data)
{
    ngx_queues_nodes_round_t  *round;

    round = ngx_alloc(sizeof(ngx_queues_nodes_round_t), ngx_cycle->log);
    if (round == NULL) {
        return NGX_ERROR;
    }

    *round = (ngx_queues_nodes_round_t) {
        .action = action, .done = done, .data = data
    };

    if (ngx_queues_nodes_begin(round) != NGX_OK) {
        ngx_free(round);
        return NGX_ERROR;
    }

    return NGX_OK;
}


/* A node that cannot write its token still compares those of the others. */

static void
ngx_queues_nodes_ticked(void *data, const ngx_queues_nodes_verdict_t *verdict)
{
    if (verdict->problem && !ngx_exiting) {
        (void) ngx_queues_nodes_compare(NGX_QUEUES_NODES_COMPARE, NULL, NULL);
    }
}


void
ngx_queues_nodes_tick(void)
{
    if ((ngx_queues_conf_backlog_path()->written || ngx_queues_nodes_has_token())
        && ngx_queues_files_directory_id()
        && ngx_queues_store_ready(&ngx_queues_nodes_key))
    {
        (void) ngx_queues_nodes_compare(NGX_QUEUES_NODES_RENEW,
                                        ngx_queues_nodes_ticked, NULL);
    }
}
