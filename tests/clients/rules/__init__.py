"""The rules that every client library follows. Importing a module registers its rules."""
from . import (basics, retries, sessions, grants, cancellation, watches, recipes,  # noqa: F401
               deadlines, security, failures, mirrors, mirror_leases, nearest, resources,
               deployment, closing, registries, slow_links, outages, logs, inputs, guards,
               settings, workers, identity, listings, fence, user_grants, partitions, leases)
