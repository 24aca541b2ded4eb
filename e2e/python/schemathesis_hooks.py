"""Hooks with which schemathesis tests openapi.yaml. See TestSchemathesis in e2e/clients."""

import os
from typing import Any

import schemathesis


def confined(value: object) -> object:
    """Replaces every string that could be a URL with the test's own receiver."""
    if isinstance(value, dict):
        return {name: confined(field) for name, field in value.items()}
    if isinstance(value, list):
        return [confined(item) for item in value]
    if isinstance(value, str) and "http" in value.lower() and ":" in value:
        return os.environ["RECEIVER_URL"]
    return value


@schemathesis.hook
def before_call(context: schemathesis.HookContext, case: schemathesis.Case, kwargs: dict[str, Any]) -> None:
    """Keeps the service's webhooks, targets and subscriptions on loopback."""
    if isinstance(case.body, dict | list):
        case.body = confined(case.body)
