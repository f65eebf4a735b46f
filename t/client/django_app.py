"""A Django form with a CSRF cookie: django_app.py runserver --noreload PORT"""

import django
from django.conf import settings
from django.core.management import execute_from_command_line
from django.http import HttpResponse, HttpResponseRedirect
from django.middleware.csrf import get_token
from django.urls import path

settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.middleware.csrf.CsrfViewMiddleware"],
)

orders = []


def form(request):
    if request.method == "GET":
        return HttpResponse(f"{django.__version__} {get_token(request)}")

    orders.append(request.POST["item"])
    response = HttpResponseRedirect("/render/orders")
    response.set_cookie("last", request.POST["item"])
    return response


def order_list(request):
    return HttpResponse(f"{request.headers.get('X-User')}: {' '.join(orders)}")


urlpatterns = [path("render", form), path("render/orders", order_list)]

execute_from_command_line()
