"""The paths of the API. The paths for sessions are the same as on the nodes."""

from django.contrib import admin
from django.urls import path

from . import orders, views

urlpatterns = [
    path("admin/", admin.site.urls),
    path("api/sessions/create/", views.Login.as_view()),
    path("api/sessions/current/", views.Current.as_view()),
    path("api/sessions/refresh/", views.refresh),
    path("api/sessions/step-up/", views.log_in_again),
    path("api/sessions/impersonate/", views.Impersonation.as_view()),
    path("api/impersonation/end/", views.EndImpersonation.as_view()),
    path("api/sessions/", views.devices),
    path("api/sessions/by-id/<uuid:id>/", views.end_device),
    path("api/sessions/invalidate-all/", views.log_out_everywhere),
    path("api/password/", views.Password.as_view()),
    path("api/orders/token/", views.orders_token),
    path("api/webhooks/payment/", views.Payment.as_view()),
    path("orders/", orders.Orders.as_view()),
    path("orders/webhook/", orders.session_ended),
]
