
/* The metric queues_problem. */

#include "ngx_queues_api_metrics.h"
#include "../../store/gates/ngx_queues_store_gate.h"


static void
ngx_queues_api_metrics_problems(ngx_queues_api_samples_t *samples,
    ngx_queues_api_names_t names, ngx_queues_api_label_t resource,
    ngx_queues_api_problems_t *problems)
{
    ngx_uint_t              i;
    ngx_queues_api_label_t  labels[] = {
        names[0], names[1], resource, { "code", ngx_null_string },
        { "severity", ngx_null_string }, { "minor", ngx_string("true") }
    };

    for (i = 0; i < problems->nelts; i++) {
        labels[3].value = problems->elts[i].code;
        labels[4].value = ngx_queues_api_severities[problems->elts[i].severity];

        ngx_queues_api_sample(&samples[NGX_QUEUES_API_PROBLEM], NULL, labels,
                              problems->elts[i].is_minor ? 6 : 5, 1);
    }
}


void
ngx_queues_api_metrics_queue_problems(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_samples_t *samples, ngx_queues_api_names_t names,
    ngx_str_t *root, ngx_queues_store_metrics_queue_t *queue)
{
    ngx_queues_api_problems_t  problems;
    ngx_queues_api_checked_t   checked = {
        .root = *root, .name = queue->name, .totals = &queue->totals,
        .verdict = &queue->verdict, .omits_shared = 1
    };

    (void) ngx_queues_store_root_name(root, &checked.project);

    ngx_queues_api_queue_problems(qmcf, &checked, &problems);
    ngx_queues_api_metrics_problems(samples, names,
                 (ngx_queues_api_label_t) { "queue", queue->name }, &problems);
}


/* This needs no Redis, so "full" counts only this node's waiting requests. */

void
ngx_queues_api_metrics_gate_problems(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_samples_t *samples)
{
    ngx_queues_gate_t          *gate;
    ngx_queues_store_gate_t     state;
    ngx_queues_api_problems_t   problems;

    for (gate = qmcf->gates; gate; gate = gate->next) {
        state = (ngx_queues_store_gate_t) {
            .name = gate->name,
            .waiting = ngx_queues_gate_totals(gate).waiting,
            .max_waiting = gate->known.settings.max_waiting,
            .paused_until = ngx_queues_gate_is_paused(gate)
                            ? gate->known.settings.paused_until : 0,
            .unreachable_until = gate->known.unreachable_until
                                 > ngx_queues_gate_time(gate, ngx_current_msec)
                                 ? gate->known.unreachable_until : 0
        };

        ngx_queues_api_gate_problems(qmcf, &ngx_queues_gate_project(gate),
                                     &state, &problems);
        ngx_queues_api_metrics_problems(samples,
            (ngx_queues_api_names_t) { { "organization", gate->organization },
                                       { "project", gate->project } },
            (ngx_queues_api_label_t) { "gate", gate->name }, &problems);
    }
}
