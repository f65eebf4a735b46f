from django.apps import AppConfig


class Config(AppConfig):
    name = "ngx_queues.django"
    label = "ngx_queues"
