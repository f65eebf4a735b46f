
/*
 * CheckBacklog.  A page ends with the first step that finds something.  Its token
 * is the survey's position, "PHASE.ORG.PROJECT.CURSOR".  That needs no encryption,
 * because the credential covers all projects.
 */

#include "ngx_queues_api_backlog.h"
#include "../../stat/ngx_queues_stat_metrics.h"
#include "../../store/backlog/ngx_queues_store_files.h"
#include "../../store/backlog/ngx_queues_store_survey.h"


/* for each page */
#define NGX_QUEUES_API_CHECK_MEASURED  10
#define NGX_QUEUES_API_CHECK_STEPS     100
#define NGX_QUEUES_API_CHECK_TIME      1000000     /* us, until its last step */


static const char *const  ngx_queues_api_check_phases[] = {
    [NGX_QUEUES_SURVEY_FORGOTTEN] = "forgotten",
    [NGX_QUEUES_SURVEY_MISSING] = "missing"
};


static ngx_uint_t
ngx_queues_api_check_parse_token(ngx_str_t token,
    ngx_queues_survey_position_t *position)
{
    uint64_t    number;
    ngx_str_t   phase, organization, project;
    ngx_uint_t  is_valid;

    if (ngx_queues_base_word(&token, '.', &phase) != NGX_OK
        || ngx_queues_base_word(&token, '.', &organization) != NGX_OK
        || ngx_queues_base_word(&token, '.', &project) != NGX_OK
        || (organization.len && !ngx_queues_conf_is_name(&organization))
        || (project.len && !ngx_queues_conf_is_name(&project))
        || token.len >= sizeof(position->cursor))
    {
        return 0;
    }

    if (ngx_queues_text_is(&phase,
                           ngx_queues_api_check_phases[NGX_QUEUES_SURVEY_MISSING]))
    {
        position->phase = NGX_QUEUES_SURVEY_MISSING;
        is_valid = ngx_queues_base_decimal_parse(&token, &number) == NGX_OK;

    } else if (ngx_queues_text_is(&phase,
                         ngx_queues_api_check_phases[NGX_QUEUES_SURVEY_FORGOTTEN]))
    {
        is_valid = ngx_queues_survey_is_folder(&token);

    } else {
        return 0;
    }

    ngx_sprintf(position->organization, "%V%Z", &organization);
    ngx_sprintf(position->project, "%V%Z", &project);
    ngx_sprintf(position->cursor, "%V%Z", &token);

    return token.len == 0 || (is_valid && organization.len && project.len);
}


static void
ngx_queues_api_check_write_folders(ngx_queues_json_t *out,
    ngx_queues_survey_t *survey)
{
    ngx_queues_survey_batch_t *batch = survey->batch;
    ngx_queues_survey_position_t *position = &batch->position;

    ngx_uint_t  i;

    ngx_queues_json_array(out, "folders");

    for (i = 0; i < batch->n; i++) {
        ngx_queues_json_object(out, NULL);
        ngx_queues_json_cstring(out, "organization",
                                (char *) position->organization);
        ngx_queues_json_cstring(out, "project", (char *) position->project);
        ngx_queues_json_cstring(out, "folder", (char *) batch->folders[i].name);
        ngx_queues_json_cstring(out, "state",
                                ngx_queues_api_check_phases[position->phase]);
        ngx_queues_json_uint(out, "bytes", batch->folders[i].bytes);

        if (position->phase == NGX_QUEUES_SURVEY_MISSING && survey->directory[0]) {
            ngx_queues_json_cstring(out, "directoryId", (char *) survey->directory);
        }

        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_check_respond(ngx_queues_api_t *api, ngx_queues_survey_t *survey)
{
    ngx_queues_survey_batch_t *batch = survey->batch;
    ngx_queues_survey_position_t *position = &batch->position;

    ngx_str_t          *id;
    ngx_queues_json_t   out;

    /* the next page lists the folders that were not measured */

    if (survey->measured && survey->measured < batch->n) {
        batch->n = survey->measured;
        ngx_sprintf(position->cursor, "%s%Z", batch->folders[batch->n - 1].name);
    }

    ngx_queues_api_begin(api, &out, 0);

    id = ngx_queues_files_directory_id();

    if (id) {
        ngx_queues_json_string(&out, "directoryId", id);

    } else {
        ngx_queues_json_null(&out, "directoryId");
    }

    ngx_queues_api_check_write_folders(&out, survey);

    if (position->phase == NGX_QUEUES_SURVEY_FINISHED) {
        ngx_queues_json_null(&out, "nextPageToken");

    } else {
        ngx_queues_json_format(&out, "nextPageToken", "%s.%s.%s.%s",
                               ngx_queues_api_check_phases[position->phase],
                               position->organization, position->project,
                               position->cursor);
    }

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_check_stepped(ngx_queues_survey_t *survey)
{
    ngx_queues_api_t *api = survey->data;

    if (api->op->request == NULL) {
        /* the client has disconnected */

    } else if (survey->problem) {
        ngx_queues_api_backlog_unavailable(api, survey->problem);

    } else if (survey->batch->n
               || survey->batch->position.phase == NGX_QUEUES_SURVEY_FINISHED
               || ++api->steps == NGX_QUEUES_API_CHECK_STEPS
               || ngx_queues_stat_now() - api->since > NGX_QUEUES_API_CHECK_TIME)
    {
        ngx_queues_api_check_respond(api, survey);

    } else {
        ngx_queues_api_started(api, ngx_queues_survey_step(survey));
    }

    ngx_queues_http_op_release(api->op);
}


void
ngx_queues_api_backlog_check(ngx_queues_api_t *api)
{
    ngx_str_t             token;
    ngx_queues_survey_t  *survey;

    static const ngx_str_t  name = ngx_string("pageToken");

    if (ngx_queues_api_query(api, &name, 1, &token) != NGX_OK) {
        return;
    }

    survey = ngx_queues_survey_create(api->op->pool, ngx_queues_api_check_stepped,
                                      api);
    if (survey == NULL) {
        ngx_queues_api_no_memory(api);
        return;
    }

    if (token.data
        && !ngx_queues_api_check_parse_token(token, &survey->batch->position))
    {
        ngx_queues_api_invalid_input(api, "query parameter", &name,
                                     "must be the nextPageToken of a previous "
                                     "response");
        return;
    }

    survey->to_measure = NGX_QUEUES_API_CHECK_MEASURED;

    ngx_queues_api_started(api, ngx_queues_survey_step(survey));
}
