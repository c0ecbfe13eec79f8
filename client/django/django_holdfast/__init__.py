"""Holdfast for Django and REST framework. Each module can be used without the others:

- ``sessions`` is an engine for ``SESSION_ENGINE``; ``shadow`` runs it beside another engine
- ``middleware``, ``authentication`` and ``services`` implement sessions with a token, for browsers and API clients
- ``decorators`` and ``permissions`` ask users for a new login; ``tokensource`` gets short tokens for other services
- ``tokens``, ``tokenauthentication`` and ``webhooks`` are for services that recognize users by short tokens
- ``signals``, ``admin`` and the management commands need ``django_holdfast`` in ``INSTALLED_APPS``
- ``redis`` keeps users logged in whose sessions are in Redis or in the Redis port, without any of the others
- ``client`` is the HTTP client, which does not depend on Django
"""

__version__ = "0.22.0"
