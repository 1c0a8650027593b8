openapi: 3.1.0
info:
  title: weir's admin API
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    API used by `weir status` and related commands. It listens at `admin.address` (127.0.0.1:9901 by default, or
    unix:/path). On other addresses, all paths but the probes and / need a login: a token as a bearer token or as the password of
    any user, or a client certificate. Without one the response is 401, with a role that does not suffice 403, after many
    wrong tokens 429. GET needs the role readOnly, /metrics the role metrics, everything else full. On loopback, the Host
    header must be `localhost` or an IP address. Every GET also supports HEAD; other methods get 405. Clients must ignore
    unknown keys: new ones may be added at any time.

    Without a login, POST is allowed only for root and weir's user on the same host, and for clients of a Unix socket. Other
    users of the host can read, but get `/(hidden)` for the paths of requests. Other hosts get only the probes and /metrics.
    `admin.login` and `admin.othersReadOnly` can lift these limits, except for apply, reload, rollback, upgrade and keys.
    A connection that weir itself opened gets 403 on all paths that are not public, unless it
    logs in. Responses have `(hidden)` in place of secrets.
servers:
  - url: http://127.0.0.1:9901
paths:
  /:
    get:
      summary: The dashboard for browsers (Accept has text/html), the list of paths for other clients.
      responses:
        "200":
          description: Success.
          content: {text/html: {schema: {type: string}}, text/plain: {schema: {type: string}}}
  /dashboard/{file}:
    get:
      summary: Files of the dashboard.
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: Success.
          content: {text/javascript: {schema: {type: string}}, text/css: {schema: {type: string}}, image/svg+xml: {schema: {type: string}}}
        "404":
          description: No such file.
  /metrics:
    get:
      summary: Metrics in the text format of Prometheus or OpenMetrics, depending on the Accept header.
      responses:
        "200":
          description: Success.
          content: {text/plain: {schema: {type: string}}}
        "503":
          description: Too many concurrent scrapes.
  /livez:
    get:
      summary: Liveness.
      responses:
        "200":
          description: Success.
          content: {text/plain: {schema: {type: string}}}
  /healthz:
    get:
      summary: The same as /livez.
      responses:
        "200":
          description: Success.
          content: {text/plain: {schema: {type: string}}}
  /readyz:
    get:
      summary: Readiness.
      parameters:
        - {name: verbose, in: query, required: false, allowEmptyValue: true, schema: {type: string}, description: "List the reasons, entrypoints and services, and mark services without a usable backend. Needs the role readOnly."}
      responses:
        "200":
          description: Ready.
          content: {text/plain: {schema: {type: string}}}
        "503":
          description: Not ready.
          content: {text/plain: {schema: {type: string}}}
  /version:
    get:
      summary: Version.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}
  /api/v1/whoami:
    get:
      summary: Who is logged in.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/WhoAmI"}}}
        "401": {$ref: "#/components/responses/Problem"}
  /api/v1/status:
    get:
      summary: Status summary.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
  /api/v1/entrypoints:
    get:
      summary: Entrypoints.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Entrypoint"}}}}
  /api/v1/routers:
    get:
      summary: Routers.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Router"}}}}
  /api/v1/services:
    get:
      summary: Services.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Service"}}}}
  /api/v1/backends:
    get:
      summary: Backends.
      parameters:
        - {name: service, in: query, required: false, schema: {type: string}, description: Only the backends of this service.}
        - {name: backend, in: query, required: false, schema: {type: array, items: {type: string}}, description: Only the backends with these addresses.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only the backends of services of this protocol.}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Backend"}}}}
        "400": {$ref: "#/components/responses/Problem"}
  /api/v1/traffic:
    get:
      summary: Rates, errors and latencies of the last minutes, for everything and for each entrypoint.
      parameters:
        - {name: history, in: query, required: false, schema: {type: boolean, default: false}, description: "Include the last 5 minutes in steps of 5 seconds."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Traffic"}}}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/traffic/services:
    get:
      summary: Rates, errors and latencies of services, with the reason for their state.
      parameters:
        - {name: sort, in: query, required: false, schema: {type: string, enum: [worst, errors, latency, rate, bytes, active, name], default: worst}, description: "What comes first. worst: by state, then by errors and latency."}
        - {name: state, in: query, required: false, schema: {type: string}, description: "Only these states, separated by commas: down, panic, queueing, held, failing, degraded, ok."}
        - {name: q, in: query, required: false, schema: {type: string}, description: "Only those with this text in a name or address."}
        - {name: service, in: query, required: false, schema: {type: array, items: {type: string}}, description: Only these services.}
        - {name: history, in: query, required: false, schema: {type: boolean, default: false}, description: "Include the last 5 minutes, oldest first. The other parameters must select at most one item."}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only services of this protocol.}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {allOf: [{$ref: "#/components/schemas/ServiceTraffic"}, {properties: {history: {type: array, items: {$ref: "#/components/schemas/TrafficPoint"}}}}]}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/traffic/backends:
    get:
      summary: Rates, errors and latencies of backends, with the reason for their state.
      parameters:
        - {name: sort, in: query, required: false, schema: {type: string, enum: [worst, errors, latency, rate, bytes, active, name], default: worst}, description: "What comes first. worst: by state, then by errors and latency."}
        - {name: state, in: query, required: false, schema: {type: string}, description: "Only these states, separated by commas: down, ejected, failing, draining, unused, unknown, up, standby."}
        - {name: q, in: query, required: false, schema: {type: string}, description: "Only those with this text in a name or address."}
        - {name: service, in: query, required: false, schema: {type: array, items: {type: string}}, description: Only these services.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only this backend, by address."}
        - {name: history, in: query, required: false, schema: {type: boolean, default: false}, description: "Include the last 5 minutes, oldest first. The other parameters must select at most one item."}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only services of this protocol.}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {allOf: [{$ref: "#/components/schemas/BackendTraffic"}, {properties: {history: {type: array, items: {$ref: "#/components/schemas/TrafficPoint"}}}}]}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/traffic/clients:
    get:
      summary: The clients that did most in the last minute and those with the most open connections, at most 100, by bytes.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ClientTraffic"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/connections:
    get:
      summary: Open client connections, UDP flows and HTTP requests. What begins or ends meanwhile may be missing. DNS queries over shared sockets are not included.
      parameters:
        - {name: id, in: query, required: false, schema: {type: array, items: {type: string}}, description: Only these.}
        - {name: kind, in: query, required: false, schema: {type: string, enum: [connection, flow, request]}, description: "Only this kind. Without it, an HTTP connection is listed as well as its requests."}
        - {name: client, in: query, required: false, schema: {type: string}, description: "Only this client: an address, or a network such as 10.0.0.0/8."}
        - {name: service, in: query, required: false, schema: {type: string}, description: Only this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only this backend, by address."}
        - {name: entrypoint, in: query, required: false, schema: {type: string}, description: Only this entrypoint.}
        - {name: source_port, in: query, required: false, schema: {type: integer, minimum: 1}, description: Only what the backend sees with this source port.}
        - {name: min_age, in: query, required: false, schema: {type: number, minimum: 0}, description: Only what has been open for this many seconds.}
        - {name: sort, in: query, required: false, schema: {type: string, enum: [bytes, age], default: bytes}, description: "What comes first: the most bytes, or the oldest."}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1, default: 1}, description: "Page of the list. Only the first 1,000 connections have pages."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1, default: 100}, description: "Items per page. X-Total-Count has the number of all that match, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Connection"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/connections/nodes:
    get:
      summary: The first matching connections, and their number on each node. A node whose number may be too low has an error.
      parameters:
        - {name: id, in: query, required: false, schema: {type: array, items: {type: string}}, description: Only these.}
        - {name: kind, in: query, required: false, schema: {type: string, enum: [connection, flow, request]}, description: "Only this kind. Without it, an HTTP connection is listed as well as its requests."}
        - {name: client, in: query, required: false, schema: {type: string}, description: "Only this client: an address, or a network such as 10.0.0.0/8."}
        - {name: service, in: query, required: false, schema: {type: string}, description: Only this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only this backend, by address."}
        - {name: entrypoint, in: query, required: false, schema: {type: string}, description: Only this entrypoint.}
        - {name: source_port, in: query, required: false, schema: {type: integer, minimum: 1}, description: Only what the backend sees with this source port.}
        - {name: min_age, in: query, required: false, schema: {type: number, minimum: 0}, description: Only what has been open for this many seconds.}
        - {name: sort, in: query, required: false, schema: {type: string, enum: [bytes, age], default: bytes}, description: "What comes first: the most bytes, or the oldest."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1, default: 100}, description: "How many connections to list, up to 1,000."}
        - {name: list, in: query, required: false, schema: {type: string, enum: [self, all], default: self}, description: The nodes whose connections are listed.}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/ConnectionReport"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/connections/active:
    get:
      summary: The number of connections, flows and requests that each node has to some backends. It visits no connection, so it can be polled.
      parameters:
        - {name: service, in: query, required: false, schema: {type: string}, description: Only this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only this backend, by address."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/NodeConnections"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/connections/close:
    post:
      summary: Close all open connections and flows that match.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/CloseConnections"}}}
      responses:
        "200":
          description: They are closed.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClosedConnections"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/events:
    get:
      summary: The stored events of this node, the newest first.
      parameters:
        - {name: max_age, in: query, required: false, schema: {type: number, minimum: 0}, description: The maximum age in seconds.}
        - {name: after, in: query, required: false, schema: {type: integer, minimum: 0}, description: "Only those with a greater id."}
        - {name: kind, in: query, required: false, schema: {type: string}, description: "Only these kinds, separated by commas: start, stop, backend-up, backend-down, standby, primary-changed, sessions-closed, login-rejected, role-conflict, ejected, panic-mode, reload, reload-failed, upgrade, upgrade-failed, order, cluster, certificate, certificate-failed, forwarding, overload."}
        - {name: service, in: query, required: false, schema: {type: string}, description: Only those of this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only those of services of this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only those of this backend, by address."}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Event"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/timeline:
    get:
      summary: The events of all nodes. It waits up to 5 seconds for the other nodes.
      parameters:
        - {name: max_age, in: query, required: false, schema: {type: number, minimum: 0}, description: The maximum age in seconds.}
        - {name: kind, in: query, required: false, schema: {type: string}, description: "Only these kinds, as for /api/v1/events."}
        - {name: service, in: query, required: false, schema: {type: string}, description: Only those of this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only those of services of this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only those of this backend, by address."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Timeline"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/remote:
    get:
      summary: The status and the body with which a node responds to a query. It waits up to 5 seconds.
      parameters:
        - {name: node, in: query, required: true, schema: {type: string}, description: The name of a node.}
        - {name: path, in: query, required: true, schema: {type: string}, description: "A path below /api/v1/ with its parameters, except remote, timeline and whoami."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {description: As for the path.}}}
        "400": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/errors:
    get:
      summary: The last 200 connections, flows and requests that failed, the newest first. Of each reason, each event loop keeps one a second.
      parameters:
        - {name: after, in: query, required: false, schema: {type: integer, minimum: 0}, description: "Only those with a greater id."}
        - {name: service, in: query, required: false, schema: {type: string}, description: Only those of this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only those of services of this protocol.}
        - {name: backend, in: query, required: false, schema: {type: string}, description: "Only those of this backend, by address."}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Failure"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/explain:
    get:
      summary: The router, middlewares, services and servers that an HTTP request would get at each entrypoint. No request is sent.
      parameters:
        - {name: url, in: query, required: true, schema: {type: string}, description: An absolute http or https URL.}
        - {name: method, in: query, required: false, schema: {type: string}, description: "The request method, by default GET."}
        - {name: header, in: query, required: false, schema: {type: array, items: {type: string}}, description: "A request header as Name: value. It may be repeated."}
        - {name: client, in: query, required: false, schema: {type: string}, description: "The client's IP address, by default 127.0.0.1."}
        - {name: entrypoint, in: query, required: false, schema: {type: string}, description: "The receiving entrypoint, by default all that have routers for the URL's scheme."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Explanation"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/explain/address:
    get:
      summary: The state of a virtual IP or server, its evidence, and what would change it. The list is empty if nothing has the name, and has at most 100 servers.
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}, description: "A virtual IP, a service, or a server's address, IP address or name."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ExplainedAddress"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/sources:
    get:
      summary: Discovery sources.
      parameters:
        - {name: service, in: query, required: false, schema: {type: string}, description: Only the sources of this service.}
        - {name: protocol, in: query, required: false, schema: {type: string, enum: [tcp, udp, http]}, description: Only the sources of services of this protocol.}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Source"}}}}
        "400": {$ref: "#/components/responses/Problem"}
  /api/v1/sources/confirm:
    post:
      summary: Remove the servers that the last results of discovery lack, though they pass their health check.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ConfirmSources"}}}
      responses:
        "200":
          description: They are removed.
          content: {application/json: {schema: {$ref: "#/components/schemas/ConfirmedSources"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/certificates:
    get:
      summary: Certificates for clients, the next to expire first.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1. Without page and per_page, the whole list is returned."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default 100. X-Total-Count has the length of the list, X-Next-Page the next page."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Certificate"}}}}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/certificates/renew:
    post:
      summary: Start to renew ACME certificates. A renewal has ended when the certificate has another fingerprint or a later failedAt.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RenewCertificates"}}}
      responses:
        "200":
          description: The selected certificates, as they were before the renewal.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Certificate"}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/cluster:
    get:
      summary: The cluster as seen by this node.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
        "404": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/members:
    get:
      summary: Current and former members of the cluster.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Member"}}}}
        "404": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/orders:
    get:
      summary: Active overrides of all nodes.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/StandingOrder"}}}}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/drain:
    post:
      summary: Drain a backend or a service on all nodes. The override survives restarts.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}
      responses:
        "200":
          description: In effect on this node and on those listed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ordered"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/primary:
    post:
      summary: Choose the primary of a TCP service with a role check, on all nodes.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/SetPrimary"}}}
      responses:
        "200":
          description: In effect on this node and on those listed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ordered"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/undrain:
    post:
      summary: Undo a drain.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}
      responses:
        "200":
          description: In effect on this node and on those listed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ordered"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/weight:
    post:
      summary: Set the weight of a backend or a service on all nodes. The override survives restarts.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Weight"}}}
      responses:
        "200":
          description: In effect on this node and on those listed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ordered"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/holds:
    get:
      summary: Services whose new clients wait because an operator holds them.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Held"}}}}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/hold:
    post:
      summary: Let new connections and requests of a service wait, on all nodes. Those under way go on.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/HoldRequest"}}}
      responses:
        "200":
          description: In effect on the listed nodes.
          content: {application/json: {schema: {$ref: "#/components/schemas/Held"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/release:
    post:
      summary: End a hold.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ReleaseRequest"}}}
      responses:
        "200":
          description: In effect on the listed nodes.
          content: {application/json: {schema: {$ref: "#/components/schemas/Held"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/move:
    post:
      summary: Move a virtual IP to another node of the cluster. No new connection is refused. Relayed connections can continue for up to a minute.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Move"}}}
      responses:
        "200":
          description: The node has the address.
          content: {application/json: {schema: {$ref: "#/components/schemas/Move"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/forget:
    post:
      summary: Make all nodes forget a node that has failed or left. The node can still join again.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Forget"}}}
      responses:
        "200":
          description: This node has forgotten the node.
          content: {application/json: {schema: {$ref: "#/components/schemas/Forgotten"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/keys:
    get:
      summary: Fingerprints of the keys that encrypt traffic between the nodes.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {$ref: "#/components/schemas/Keys"}}}
        "404": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
    post:
      summary: Change the keys on all nodes. All members must have confirmed a change before the next one.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/KeyChange"}}}
      responses:
        "200":
          description: In effect on this node and on those listed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Keys"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/config:
    get:
      summary: Effective configuration, including defaults, with secrets hidden.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/reload:
    post:
      summary: Reload the configuration. The response is sent when it is in effect, or when it is rejected and the old one stays.
      parameters:
        - {name: confirm, in: query, required: false, schema: {type: boolean}, description: "Apply it even if it takes away most routers or servers."}
      responses:
        "200":
          description: The new configuration is in effect.
          content: {application/json: {schema: {$ref: "#/components/schemas/Reloaded"}}}
        "403": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/reload/preview:
    post:
      summary: Load the configuration files, and report what a reload would change.
      responses:
        "200":
          description: The files are valid.
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        "403": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/config/recorded:
    get:
      summary: A configuration from the history, in the form of /api/v1/config.
      parameters:
        - {name: number, in: query, required: true, schema: {type: integer, minimum: 1}, description: Its number in the history.}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "400": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/config/history:
    get:
      summary: The last configurations that were active, the newest first.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ConfigRecord"}}}}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/rollback:
    post:
      summary: Activate an earlier configuration on all nodes. The configuration files are ignored until they change.
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/Rollback"}}}
      responses:
        "200":
          description: In force on this node and on those listed without an error.
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "404": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/apply:
    post:
      summary: Try a configuration on the nodes that have clients, then activate it on all. The response is sent at the end of the trial.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Apply"}}}
      responses:
        "200":
          description: In force on this node and on those listed without an error, or the changes if dryRun is set.
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/log-level:
    post:
      summary: Set the log level until weir restarts or log.level changes.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
      responses:
        "200":
          description: The level is set.
          content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/v1/upgrade:
    post:
      summary: Replace this process by a new one. The response is sent when the new process serves, or when it has failed and this one goes on.
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/Upgrade"}}}
      responses:
        "200":
          description: The new process serves.
          content: {application/json: {schema: {$ref: "#/components/schemas/Upgraded"}}}
        "400": {$ref: "#/components/responses/Problem"}
        "403": {$ref: "#/components/responses/Problem"}
        "422": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/rawdata:
    get:
      summary: All routers, services and middlewares, in the form of Traefik's API.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/overview:
    get:
      summary: Numbers of routers, services and middlewares, in the form of Traefik's API.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/version:
    get:
      summary: Version, in the form of Traefik's API.
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
  /api/entrypoints:
    get:
      summary: Entrypoints, in the form of Traefik's API.
      parameters:
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default all. X-Next-Page has the next page, 1 at the end."}
        - {name: search, in: query, required: false, schema: {type: string}, description: "Part of the name or the rule."}
        - {name: status, in: query, required: false, schema: {type: string, enum: [enabled, disabled]}, description: "Disabled routers have a mistake."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {type: object}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/http/{kind}:
    get:
      summary: Routers, services or middlewares for HTTP, in the form of Traefik's API.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default all. X-Next-Page has the next page, 1 at the end."}
        - {name: search, in: query, required: false, schema: {type: string}, description: "Part of the name or the rule."}
        - {name: status, in: query, required: false, schema: {type: string, enum: [enabled, disabled]}, description: "Disabled routers have a mistake."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {type: object}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/http/{kind}/{name}:
    get:
      summary: One of them.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: name, in: path, required: true, schema: {type: string}, description: "Name with its provider, such as shop@file."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "404": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/tcp/{kind}:
    get:
      summary: Routers, services or middlewares for TCP, in the form of Traefik's API.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default all. X-Next-Page has the next page, 1 at the end."}
        - {name: search, in: query, required: false, schema: {type: string}, description: "Part of the name or the rule."}
        - {name: status, in: query, required: false, schema: {type: string, enum: [enabled, disabled]}, description: "Disabled routers have a mistake."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {type: object}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/tcp/{kind}/{name}:
    get:
      summary: One of them.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: name, in: path, required: true, schema: {type: string}, description: "Name with its provider, such as shop@file."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "404": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/udp/{kind}:
    get:
      summary: Routers, services or middlewares for UDP, in the form of Traefik's API.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Page of the list, from 1."}
        - {name: per_page, in: query, required: false, schema: {type: integer, minimum: 1}, description: "Items per page, default all. X-Next-Page has the next page, 1 at the end."}
        - {name: search, in: query, required: false, schema: {type: string}, description: "Part of the name or the rule."}
        - {name: status, in: query, required: false, schema: {type: string, enum: [enabled, disabled]}, description: "Disabled routers have a mistake."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: array, items: {type: object}}}}
        "400": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
  /api/udp/{kind}/{name}:
    get:
      summary: One of them.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [routers, services, middlewares]}}
        - {name: name, in: path, required: true, schema: {type: string}, description: "Name with its provider, such as shop@file."}
      responses:
        "200":
          description: Success.
          content: {application/json: {schema: {type: object}}}
        "404": {$ref: "#/components/responses/Problem"}
        "500": {$ref: "#/components/responses/Problem"}
        "501": {$ref: "#/components/responses/Problem"}
components:
  responses:
    Problem:
      description: Error message.
      content: {application/json: {schema: {type: object, required: [error], properties: {error: {type: string}}}}}
  schemas:
    Status:
      description: "Summary for `weir status`."
      type: object
      required: [problems, notices, version, commit, goVersion, pid, started, uptimeSeconds, ready, generation, configHash, reloads, logLevel, loops, connections, flows, ended, accessLog, spans, entrypoints, routers, services, backends]
      properties:
        version: {type: string}
        commit: {type: string}
        goVersion: {type: string}
        pid: {type: integer, description: "process that responds"}
        started: {type: string, format: date-time}
        uptimeSeconds: {type: number}
        ready: {type: boolean}
        notReady: {type: array, items: {type: string}}
        keptConnections: {$ref: "#/components/schemas/KeptConnections"}
        forwarding: {type: array, items: {type: string}, description: "what the host's firewall blocks of kernel forwarding"}
        roleConflicts: {type: array, items: {type: string}, description: "servers that claim to be the primary and are not accepted"}
        generation: {type: integer, format: int64, minimum: 0}
        configHash: {type: string}
        reloads: {$ref: "#/components/schemas/Reloads"}
        logLevel: {type: string}
        loops: {type: array, items: {$ref: "#/components/schemas/Loop"}}
        connections: {$ref: "#/components/schemas/Connections"}
        flows: {$ref: "#/components/schemas/Flows"}
        memory: {$ref: "#/components/schemas/Memory", description: "missing if there is no memory budget"}
        ended: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}}
        requests: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "HTTP requests by class, as in HTTPStats; missing = no entrypoint serves HTTP"}
        http2: {$ref: "#/components/schemas/HTTP2Stats", description: "sum of all entrypoints; missing = none serves HTTP"}
        http3: {$ref: "#/components/schemas/HTTP3Stats", description: "sum of all entrypoints; missing = none serves HTTP/3"}
        udp: {$ref: "#/components/schemas/UDPStats", description: "sum of all entrypoints; missing = none serves UDP"}
        accessLog: {$ref: "#/components/schemas/AccessLog"}
        spans: {$ref: "#/components/schemas/Spans"}
        entrypoints: {type: integer}
        routers: {type: integer}
        services: {type: integer}
        backends: {$ref: "#/components/schemas/BackendCount"}
        sources: {$ref: "#/components/schemas/SourceCount", description: "missing = no discovery"}
        cluster: {$ref: "#/components/schemas/ClusterStatus", description: "missing = not in a cluster"}
        bgp: {type: array, items: {$ref: "#/components/schemas/BGPSession"}, description: "missing = no addresses are announced"}
        oldProcesses: {type: array, items: {$ref: "#/components/schemas/OldProcess"}, description: "missing = none"}
        problems: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: "worst first; at most 1000"}
        notices: {type: array, items: {$ref: "#/components/schemas/Finding"}}
        omittedProblems: {type: integer}
        primaries: {type: array, items: {$ref: "#/components/schemas/Primary"}}
    Finding:
      description: "A problem, or a notice that needs no action."
      type: object
      required: [code, severity, state, object, subject, since]
      properties:
        code: {type: string, description: "stable; listed in Troubleshooting"}
        severity: {type: string, description: "critical, warning or notice"}
        state: {type: string, description: "one word, such as down"}
        object: {type: string, description: "unique for each code"}
        subject: {type: string, description: "object for display, with the affected services"}
        services: {type: array, items: {$ref: "#/components/schemas/AffectedService"}}
        since: {type: string, format: date-time}
        reason: {type: string}
        hint: {type: string, description: "the next step"}
    AffectedService:
      description: "A service that a finding affects."
      type: object
      required: [service, protocol]
      properties:
        service: {type: string}
        protocol: {type: string}
    Primary:
      description: "A service that sends all clients to its primary or active server."
      type: object
      required: [service, protocol, standbys]
      properties:
        service: {type: string}
        protocol: {type: string}
        address: {type: string, description: "missing if there is no such server now"}
        name: {type: string}
        standbys: {type: integer, description: "healthy servers that could take over"}
        lagSeconds: {type: number, description: "of the standby that is furthest behind"}
        since: {type: string, format: date-time, description: "when the server was chosen"}
        changes: {type: integer, description: "that this node has seen since its start"}
        previous: {type: string, description: "address and name of the server before the last change"}
    BGPSession:
      description: "A BGP session with a router."
      type: object
      required: [peer, as, up, since, addresses]
      properties:
        peer: {type: string, description: "ip:port"}
        as: {type: integer, format: int64}
        up: {type: boolean}
        since: {type: string, format: date-time, description: "of up, or of the first failure since then"}
        addresses: {type: integer, description: "that the router has from this node"}
        error: {type: string, description: "why there is no session"}
        bfd: {$ref: "#/components/schemas/BFDSession"}
    BFDSession:
      description: "The BFD session with a router; missing if BFD is not configured for it."
      type: object
      required: [up, multihop, since, failures]
      properties:
        up: {type: boolean}
        multihop: {type: boolean}
        since: {type: string, format: date-time, description: "last change of up"}
        failures: {type: integer, format: int64, minimum: 0, description: "how often it was up and failed"}
        error: {type: string, description: "why it is not up"}
    OldProcess:
      description: "A process that was replaced by an upgrade and still has connections."
      type: object
      required: [pid, version, started, connections]
      properties:
        pid: {type: integer}
        version: {type: string}
        started: {type: string, format: date-time}
        connections: {type: integer, format: int64, description: "and UDP flows"}
    Reloads:
      description: "Counts reloads of the configuration."
      type: object
      required: [succeeded, failed, last]
      properties:
        succeeded: {type: integer, format: int64, minimum: 0}
        failed: {type: integer, format: int64, minimum: 0}
        last: {$ref: "#/components/schemas/LastReload"}
        ignoredFiles: {type: string, description: "why the configuration files are not active; missing if they are"}
    LastReload:
      description: "The last load of a configuration."
      type: object
      required: [ok]
      properties:
        at: {type: string, format: date-time}
        ok: {type: boolean}
        error: {type: string}
    ConfigRecord:
      description: "A configuration that was activated."
      type: object
      required: [number, at, hash, origin, added, changed, removed]
      properties:
        number: {type: integer, minimum: 1}
        at: {type: string, format: date-time}
        hash: {type: string}
        origin: {type: string, description: "what activated it, such as start, file change, apply or rollback to 3"}
        by: {type: string}
        added: {type: integer, description: "routers, services, servers and so on, compared with the configuration before"}
        changed: {type: integer}
        removed: {type: integer}
        takenBack: {type: boolean, description: "by a rollback"}
        inForce: {type: boolean}
    Rollback:
      description: "Which configuration to activate."
      type: object
      properties:
        number: {type: integer, minimum: 0, description: "of the record; 0 is the last one before the active one that was not rolled back"}
        by: {type: string, maxLength: 64}
    Apply:
      description: "A configuration to apply."
      type: object
      required: [texts]
      properties:
        texts: {type: array, items: {$ref: "#/components/schemas/ConfigText"}}
        dryRun: {type: boolean, description: "only say what would change"}
        confirmed: {type: boolean, description: "it may take away most routers or servers"}
        trialSeconds: {type: number, minimum: 0, maximum: 600, description: "how long one node tries it; default 10"}
        by: {type: string, maxLength: 64}
    ConfigText:
      description: "A configuration file."
      type: object
      required: [file, data]
      properties:
        file: {type: string, description: "its name, whose extension determines the format"}
        data: {type: string, format: byte}
    Applied:
      description: "A configuration that an operator has activated, or what it would change."
      type: object
      required: [generation, hash, nodes, changes]
      properties:
        generation: {type: integer, format: int64, description: "of this node"}
        hash: {type: string}
        nodes: {type: array, items: {$ref: "#/components/schemas/NodeResult"}, description: "the other nodes"}
        changes: {$ref: "#/components/schemas/ConfigChanges"}
        warning: {type: string, description: "why the configuration will not survive a restart"}
    NodeResult:
      description: "Whether another node has taken the configuration."
      type: object
      required: [node]
      properties:
        node: {type: string}
        error: {type: string, description: "why it has not"}
    ConfigChanges:
      description: "What differs from the previously active configuration."
      type: object
      required: [added, changed, removed, rerouted]
      properties:
        added: {type: array, items: {type: string}}
        changed: {type: array, items: {type: string}}
        removed: {type: array, items: {type: string}}
        rerouted: {type: array, items: {type: string}, description: "requests of the last 5 minutes that would go elsewhere"}
    Loop:
      description: "An event loop."
      type: object
      required: [active]
      properties:
        active: {type: integer, format: int64, description: "open client connections"}
    Connections:
      description: "Counts client connections of the whole process, and connections to HTTP backends."
      type: object
      required: [active, max, httpBackend, maxHTTPBackend]
      properties:
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "limit; 0 = none"}
        httpBackend: {type: integer, format: int64, description: "including idle ones"}
        maxHTTPBackend: {type: integer, format: int64, description: "limit; 0 = none"}
    Flows:
      description: "Counts the UDP flows of the whole process."
      type: object
      required: [active, max]
      properties:
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "limit; 0 = none"}
    Memory:
      description: "The state of the memory budget."
      type: object
      required: [limit, source, used, room, level, step, spilled, closedIdle, droppedStalled, refused]
      properties:
        limit: {type: integer, format: int64, description: "bytes that the process may use"}
        source: {type: string, description: "where the limit comes from"}
        used: {type: integer, format: int64, description: "bytes that traffic occupies"}
        room: {type: integer, format: int64, description: "bytes that traffic may occupy"}
        level: {type: string, enum: [normal, shrink, close-idle, drop-stalled, refuse], description: "overload level"}
        step: {type: integer, minimum: 0, maximum: 4, description: "overload level as a number"}
        spilled: {type: integer, format: int64, minimum: 0, description: "bodies written to disk to free memory"}
        closedIdle: {type: integer, format: int64, minimum: 0, description: "idle connections closed to free memory"}
        droppedStalled: {type: integer, format: int64, minimum: 0, description: "stalled connections dropped to free memory"}
        refused: {type: integer, format: int64, minimum: 0, description: "connections and requests refused for lack of memory"}
    AccessLog:
      description: "Counts access log records."
      type: object
      required: [written, dropped, errors]
      properties:
        written: {type: integer, format: int64, minimum: 0}
        dropped: {type: integer, format: int64, minimum: 0}
        errors: {type: integer, format: int64, minimum: 0}
    Spans:
      description: "Counts spans of requests."
      type: object
      required: [exported, failed, dropped]
      properties:
        exported: {type: integer, format: int64, minimum: 0}
        failed: {type: integer, format: int64, minimum: 0, description: "rejected by the collector, or not delivered"}
        dropped: {type: integer, format: int64, minimum: 0, description: "not sent, because the queue was full or weir stopped"}
    KeptConnections:
      type: object
      description: "The connections at entrypoints with keepConnections."
      required: [protected, unconfirmed, local, copies]
      properties:
        protected: {type: integer, description: "connections that continue if this node fails"}
        unconfirmed: {type: integer, description: "connections whose copy the other nodes have not confirmed"}
        local: {type: integer, description: "connections that are relayed, or do not use a virtual IP"}
        copies: {type: integer, description: "copies of other nodes' connections"}
        causes: {type: array, items: {type: string}, description: "why connections of this process have been local"}
    BackendCount:
      description: "Counts backends by state."
      type: object
      required: [total, up, down, unknown, ejected, draining]
      properties:
        total: {type: integer}
        up: {type: integer}
        down: {type: integer}
        unknown: {type: integer}
        ejected: {type: integer}
        draining: {type: integer}
        otherRole: {type: integer, description: "healthy servers that down includes; see Backend"}
        unusedPrimaries: {type: integer, description: "the primaries in otherRole"}
        failedAddresses: {type: integer, description: "distinct addresses in down that are not in otherRole"}
    Entrypoint:
      description: "An entrypoint."
      type: object
      required: [name, protocol, address, connections, active, max, bytesIn, bytesOut, acceptErrors, rejected]
      properties:
        name: {type: string}
        protocol: {type: string, description: "tcp or udp"}
        address: {type: string, description: "listen address, with the actual port if 0 was configured"}
        connections: {type: integer, format: int64, minimum: 0, description: "for UDP: flows, also in the following fields"}
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "0 = no separate limit"}
        bytesIn: {type: integer, format: int64, minimum: 0}
        bytesOut: {type: integer, format: int64, minimum: 0}
        acceptErrors: {type: integer, format: int64, minimum: 0}
        rejected: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "rejected connections and requests, by reason; empty for UDP"}
        http: {$ref: "#/components/schemas/HTTPStats", description: "missing = no HTTP"}
        http2: {$ref: "#/components/schemas/HTTP2Stats", description: "missing = no HTTP"}
        http3: {$ref: "#/components/schemas/HTTP3Stats", description: "missing = no HTTP/3"}
        udp: {$ref: "#/components/schemas/UDPStats", description: "missing = no UDP"}
    Router:
      description: "A router."
      type: object
      required: [name, protocol, entrypoints, rule, priority, service]
      properties:
        name: {type: string}
        protocol: {type: string}
        entrypoints: {type: array, items: {type: string}}
        rule: {type: string, description: "empty for UDP; values of header and query matchers are hidden"}
        priority: {type: integer}
        tls: {type: string, description: "passthrough, terminated or empty"}
        middlewares: {type: array, items: {type: string}}
        service: {type: string}
        http: {$ref: "#/components/schemas/HTTPStats", description: "missing = no HTTP"}
    Service:
      description: "A service: backends, or other services."
      type: object
      required: [name, protocol, kind, connections, active, bytesIn, bytesOut, retries, retriesRefused, waiting, idle, queueOverflows, backends, inUse, tier, panic, ended]
      properties:
        name: {type: string}
        protocol: {type: string}
        kind: {type: string, description: "loadBalancer, weighted, highestRandomWeight, failover, mirroring, reply or admin"}
        strategy: {type: string, description: "only for loadBalancer"}
        services: {type: array, items: {type: string}, description: "nested services of weighted and failover"}
        connections: {type: integer, format: int64, minimum: 0}
        active: {type: integer, format: int64}
        bytesIn: {type: integer, format: int64, minimum: 0}
        bytesOut: {type: integer, format: int64, minimum: 0}
        retries: {type: integer, format: int64, minimum: 0}
        retriesRefused: {type: integer, format: int64, minimum: 0, description: "retries rejected by the retry budget"}
        waiting: {type: integer, format: int64, description: "queued connections and requests"}
        idle: {type: integer, format: int64, description: "idle HTTP connections to backends"}
        queueOverflows: {type: integer, format: int64, minimum: 0}
        backends: {type: integer}
        inUse: {type: integer, description: "backends that get new connections"}
        tier: {type: integer, description: "priority of these backends"}
        panic: {type: boolean, description: "health is ignored because too few backends are healthy"}
        held: {type: boolean, description: "an operator holds the service, so new clients wait and inUse is 0"}
        peak: {type: integer, format: int64, description: "highest known value of active: the highest sample, taken every five seconds, or the peak of one of its backends"}
        ended: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "ended connections, by reason; empty for UDP, see udp"}
        http: {$ref: "#/components/schemas/HTTPStats", description: "missing = no HTTP"}
        udp: {$ref: "#/components/schemas/UDPStats", description: "missing = no UDP"}
        queueSeconds: {type: number, description: "total wait of the TCP connections that got a server"}
    Backend:
      description: "A server of a service."
      type: object
      required: [service, protocol, address, health, checks, checkFailures, weight, priority, active, max, connections, connectFailures, connectTimeouts, connectSeconds, bytesIn, bytesOut, ejections, draining]
      properties:
        service: {type: string}
        protocol: {type: string}
        address: {type: string}
        name: {type: string}
        sources: {type: array, items: {type: string}, description: "discovery sources that list it, as in Source, or configuration; missing if the service has no discovery"}
        health: {type: string, description: "up, down or unknown (not checked, or not yet; counts as usable)"}
        since: {type: string, format: date-time, description: "time of the last change of health"}
        lastCheck: {type: string, format: date-time, description: "zero = never checked"}
        lastCheckError: {type: string, description: "empty = success"}
        role: {type: string, description: "primary or replica, as the server has reported to a postgres, mysql or redis check with a role; missing = unknown"}
        lagSeconds: {type: number, description: "of a replica; missing = 0 or unknown"}
        lagKnown: {type: boolean, description: "the lag was measured, so a missing lagSeconds means 0"}
        roleConflict: {type: boolean, description: "it claims to be the primary and is not accepted; lastCheckError says why"}
        standby: {type: boolean, description: "the service uses one server at a time, and that is another server"}
        checks: {type: integer, format: int64, minimum: 0}
        checkFailures: {type: integer, format: int64, minimum: 0}
        weight: {type: integer}
        priority: {type: integer}
        zone: {type: string, description: "zones.networks apply only if the service has preferZone"}
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "0 = no limit"}
        connections: {type: integer, format: int64, minimum: 0}
        connectFailures: {type: integer, format: int64, minimum: 0, description: "including timeouts; for UDP: ICMP errors"}
        connectTimeouts: {type: integer, format: int64, minimum: 0}
        connectSeconds: {type: number, description: "duration of the last connect"}
        bytesIn: {type: integer, format: int64, minimum: 0}
        bytesOut: {type: integer, format: int64, minimum: 0}
        ejections: {type: integer, format: int64, minimum: 0}
        backup: {type: boolean, description: "another server of the service has a lower priority"}
        ejectedUntil: {type: string, format: date-time, description: "zero = not ejected"}
        slowStartUntil: {type: string, format: date-time, description: "zero = no slow start"}
        draining: {type: boolean}
        reason: {type: string, description: "reason for the health state, in a cluster"}
        votes: {type: array, items: {type: string}, description: "health reports of other nodes, and whether they count, one per line"}
        duty: {type: boolean, description: "this node probes it for the cluster"}
        probers: {type: array, items: {type: string}, description: "nodes that probe it"}
        http: {$ref: "#/components/schemas/HTTPStats", description: "missing = no HTTP"}
        otherRole: {type: boolean, description: "it is healthy, and health is down only because it lacks wantedRole"}
        replicationError: {type: string, description: "why a replica does not get the primary's changes"}
        wantedRole: {type: string, description: "primary or replica with a role check; active with activeStandby"}
        host: {type: string, description: "the configured host name"}
        stateSince: {type: string, format: date-time, description: "when it went up, down or on standby, or was drained"}
        downtimeSeconds: {type: number, description: "total time that it was down or ejected"}
        peak: {type: integer, description: "most connections at once"}
    Traffic:
      description: "The rates and latencies of the last minutes, for everything and for each entrypoint."
      type: object
      required: [time, total, entrypoints]
      properties:
        time: {type: string, format: date-time}
        total: {$ref: "#/components/schemas/TotalTraffic"}
        entrypoints: {type: array, items: {$ref: "#/components/schemas/EntrypointTraffic"}}
    TotalTraffic:
      description: "The traffic of all entrypoints."
      type: object
      required: [active, max, last10s, last1m, last5m]
      properties:
        active: {type: integer, format: int64, description: "open connections and flows"}
        max: {type: integer, format: int64, description: "limit of connections; 0 = none"}
        last10s: {$ref: "#/components/schemas/Rates"}
        last1m: {$ref: "#/components/schemas/Rates"}
        last5m: {$ref: "#/components/schemas/Rates"}
        history: {type: array, items: {$ref: "#/components/schemas/TrafficPoint"}, description: "the last 5 minutes, oldest first"}
    EntrypointTraffic:
      description: "The traffic of an entrypoint."
      type: object
      required: [name, protocol, address, active, max, last10s, last1m, last5m]
      properties:
        name: {type: string}
        protocol: {type: string, description: "tcp or udp"}
        address: {type: string}
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "0 = no separate limit"}
        flowless: {type: boolean, description: "UDP with affinity: none, whose clients are not recorded"}
        last10s: {$ref: "#/components/schemas/Rates"}
        last1m: {$ref: "#/components/schemas/Rates"}
        last5m: {$ref: "#/components/schemas/Rates"}
        history: {type: array, items: {$ref: "#/components/schemas/TrafficPoint"}, description: "as in TotalTraffic"}
    TrafficPoint:
      description: "The rates of five seconds. In the history of a service or backend, the points before the last minute cover up to a minute each."
      type: object
      required: [time, seconds, connections, requests, aborted, errors, errorShare, bytesIn, bytesOut]
      properties:
        time: {type: string, format: date-time, description: "end of the window"}
        seconds: {type: number, description: "length of the window"}
        connections: {type: number, description: "new ones; for UDP: flows"}
        requests: {type: number, description: "HTTP requests that ended"}
        aborted: {type: number, description: "HTTP requests without a complete response, mostly because the client left"}
        errors: {type: number, description: "HTTP responses 5xx; connections and flows that weir or a backend failed"}
        errorShare: {type: number, description: "errors among HTTP requests and the connections of other protocols: 0 to 1"}
        bytesIn: {type: number, description: "from clients"}
        bytesOut: {type: number, description: "to clients"}
        p50: {type: number, description: "seconds; missing if there is no latency"}
        p90: {type: number, description: "likewise"}
        p99: {type: number, description: "likewise"}
        datagrams: {type: number, description: "forwarded from UDP clients; not counted for backends"}
        open: {type: integer, description: "connections and flows at the end of the window"}
        queueSeconds: {type: number, description: "average wait of a TCP service's new connections"}
    Rates:
      description: "What was counted in a time window, per second, and its latencies."
      type: object
      required: [seconds, connections, requests, aborted, errors, errorShare, bytesIn, bytesOut]
      properties:
        seconds: {type: number, description: "length of the window"}
        connections: {type: number, description: "new ones; for UDP: flows"}
        requests: {type: number, description: "HTTP requests that ended"}
        aborted: {type: number, description: "HTTP requests without a complete response, mostly because the client left"}
        errors: {type: number, description: "HTTP responses 5xx; connections and flows that weir or a backend failed"}
        errorShare: {type: number, description: "errors among requests, or among connections if there were no requests: 0 to 1"}
        bytesIn: {type: number, description: "from clients"}
        bytesOut: {type: number, description: "to clients"}
        p50: {type: number, description: "seconds; missing if there is no latency"}
        p90: {type: number, description: "likewise"}
        p99: {type: number, description: "likewise"}
        datagrams: {type: number, description: "forwarded from UDP clients; not counted for backends"}
        open: {type: integer, description: "connections and flows at the end of the window"}
        queueSeconds: {type: number, description: "average wait of a TCP service's new connections"}
    ServiceTraffic:
      description: "The traffic of a service."
      type: object
      required: [service, protocol, state, backends, inUse, active, waiting, last10s, last1m, last5m]
      properties:
        service: {type: string}
        protocol: {type: string}
        state: {type: string, description: "one of serviceStates"}
        reason: {type: string}
        since: {type: string, format: date-time, description: "time of the last change of State; zero if it is ok"}
        backends: {type: integer}
        inUse: {type: integer, description: "backends that get new connections"}
        active: {type: integer, format: int64}
        waiting: {type: integer, format: int64, description: "queued connections and requests"}
        last10s: {$ref: "#/components/schemas/Rates"}
        last1m: {$ref: "#/components/schemas/Rates"}
        last5m: {$ref: "#/components/schemas/Rates"}
    BackendTraffic:
      description: "The traffic of a backend."
      type: object
      required: [service, protocol, address, state, health, ejected, draining, weight, active, max, last10s, last1m, last5m]
      properties:
        service: {type: string}
        protocol: {type: string}
        address: {type: string}
        name: {type: string}
        state: {type: string, description: "one of backendStates"}
        reason: {type: string}
        since: {type: string, format: date-time, description: "time of the last change of State; zero if it is up"}
        health: {type: string, description: "up, down or unknown"}
        backup: {type: boolean, description: "as in Backend"}
        ejected: {type: boolean}
        draining: {type: boolean}
        weight: {type: integer}
        active: {type: integer, format: int64}
        max: {type: integer, format: int64, description: "0 = no limit"}
        last10s: {$ref: "#/components/schemas/Rates"}
        last1m: {$ref: "#/components/schemas/Rates"}
        last5m: {$ref: "#/components/schemas/Rates"}
        role: {type: string, description: "as in Backend"}
        lagSeconds: {type: number, description: "as in Backend"}
        stateSince: {type: string, format: date-time, description: "when it went up, down or on standby, or was drained"}
        downtimeSeconds: {type: number, description: "total time that it was down or ejected"}
        peak: {type: integer, description: "most connections at once"}
        connections: {type: integer, description: "total"}
    ClientTraffic:
      description: "What a client has open and did in the last minute. Rates are per second."
      type: object
      required: [client, active, connections, requests, bytesIn, bytesOut]
      properties:
        client: {type: string, description: "address"}
        active: {type: integer, description: "open connections and flows"}
        connections: {type: number, description: "that ended"}
        requests: {type: number, description: "HTTP requests that ended"}
        bytesIn: {type: number}
        bytesOut: {type: number}
    Connection:
      description: "An open client connection, UDP flow or HTTP request."
      type: object
      required: [id, kind, protocol, client, entrypoint, state, started, seconds, bytesIn, bytesOut]
      properties:
        id: {type: string}
        kind: {type: string, description: "one of connectionKinds"}
        protocol: {type: string, description: "tcp, udp or http"}
        client: {type: string, description: "address and port"}
        entrypoint: {type: string}
        service: {type: string, description: "empty = not routed yet"}
        backend: {type: string, description: "empty = none yet"}
        serverName: {type: string, description: "SNI as the client sent it; any text"}
        state: {type: string, description: "what it does or waits for, such as relaying, queued or connecting"}
        started: {type: string, format: date-time}
        seconds: {type: number, description: "since Started"}
        bytesIn: {type: integer, format: int64}
        bytesOut: {type: integer, format: int64}
        method: {type: string, description: "of a request; this, Host and Path may be any text"}
        host: {type: string}
        path: {type: string, description: "a query is shown as ?(hidden)"}
        sourcePort: {type: integer, description: "the port that the backend sees"}
        node: {type: string, description: "only in a ConnectionReport"}
        backendName: {type: string}
        idleSeconds: {type: number, description: "time since data last moved; missing for requests, HTTP/3, and what the kernel forwards"}
    ConnectionReport:
      description: "The first matching connections, and their number on each node."
      type: object
      required: [connections, nodes]
      properties:
        connections: {type: array, items: {$ref: "#/components/schemas/Connection"}}
        nodes: {type: array, items: {$ref: "#/components/schemas/NodeConnections"}}
    NodeConnections:
      description: "The number of matching connections in all processes of a node."
      type: object
      required: [node, count]
      properties:
        node: {type: string}
        self: {type: boolean, description: "the node that was asked"}
        count: {type: integer}
        error: {type: string, description: "why count may be too low"}
        uncounted: {type: boolean, description: "count omits TCP connections with direct server return; only in /connections/active"}
    CloseConnections:
      description: "The body of a request to close connections. It must have a condition, or All."
      type: object
      properties:
        ids: {type: array, items: {type: string}}
        kind: {type: string}
        client: {type: string, description: "address or network, such as 10.0.0.0/8"}
        service: {type: string}
        protocol: {type: string}
        backend: {type: string, description: "address"}
        entrypoint: {type: string}
        minAge: {type: number, description: "seconds since the start"}
        sourcePort: {type: integer}
        all: {type: boolean}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
        allNodes: {type: boolean, description: "closes the matches on all nodes of the cluster"}
    ClosedConnections:
      description: "The response to such a request."
      type: object
      required: [closed]
      properties:
        closed: {type: integer}
    Event:
      description: "Something that changed, or that an operator did."
      type: object
      required: [id, time, kind, level, text]
      properties:
        id: {type: integer, format: int64, minimum: 0, description: "rises by one for each event, from 1 at each start; 0 for an event of an earlier process"}
        time: {type: string, format: date-time}
        kind: {type: string, description: "one of eventKinds"}
        level: {type: string, description: "info or warning"}
        service: {type: string, description: "this, Protocol and Backend are empty if it is about none"}
        protocol: {type: string}
        backend: {type: string, description: "address"}
        text: {type: string}
        by: {type: string, description: "name given by the operator"}
        backendName: {type: string}
        virtualIP: {type: string}
        owner: {type: string, description: "the node that gets the virtual IP"}
        impact: {type: string, description: "what the node has measured of the effect on clients"}
    TimelineEvent:
      description: "An event that one or more nodes have recorded, with the time and the text of the first."
      type: object
      required: [id, time, kind, level, text, nodes]
      properties:
        id: {type: integer, format: int64, minimum: 0, description: "rises by one for each event, from 1 at each start; 0 for an event of an earlier process"}
        time: {type: string, format: date-time}
        kind: {type: string, description: "one of eventKinds"}
        level: {type: string, description: "info or warning"}
        service: {type: string, description: "this, Protocol and Backend are empty if it is about none"}
        protocol: {type: string}
        backend: {type: string, description: "address"}
        text: {type: string}
        by: {type: string, description: "name given by the operator"}
        backendName: {type: string}
        virtualIP: {type: string}
        owner: {type: string, description: "the node that gets the virtual IP"}
        impact: {type: string, description: "what the node has measured of the effect on clients"}
        nodes: {type: array, items: {type: string}}
    TimelineNode:
      description: "A node that belongs in a timeline."
      type: object
      required: [node]
      properties:
        node: {type: string}
        error: {type: string, description: "why its events are missing or incomplete"}
        clockOffsetSeconds: {type: number, description: "how far its clock is ahead of the responding node's, if certainly more than a second"}
    Timeline:
      description: "The events of all nodes."
      type: object
      required: [events, nodes]
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/TimelineEvent"}, description: "newest first"}
        nodes: {type: array, items: {$ref: "#/components/schemas/TimelineNode"}, description: "the responding node first"}
    Failure:
      description: "A connection, flow or request that failed."
      type: object
      required: [id, time, protocol, reason, by, entrypoint, record]
      properties:
        id: {type: integer, format: int64, minimum: 0, description: "as in Event"}
        time: {type: string, format: date-time}
        protocol: {type: string}
        reason: {type: string, description: "as in the access log"}
        by: {type: string, description: "who ended it: client, backend or weir"}
        client: {type: string}
        entrypoint: {type: string}
        service: {type: string}
        backend: {type: string}
        status: {type: integer, description: "HTTP"}
        method: {type: string, description: "of an HTTP request"}
        host: {type: string, description: "of an HTTP request"}
        path: {type: string, description: "of an HTTP request, with the query hidden"}
        cause: {type: string, description: "what failed, with the underlying error; for people, the wording may change"}
        hint: {type: string, description: "the setting or action that fixes the failure"}
        skipped: {type: integer, format: int64, minimum: 0, description: "others with this reason that were not kept since the one before"}
        count: {type: integer, format: int64, minimum: 0, description: "this failure plus those with its reason that were not kept in the following second"}
        record: {type: object, description: "as in the access log, with the query and header values hidden; texts from the client may be anything"}
        backendName: {type: string}
    Explanation:
      description: "The route that a request would take from one entrypoint."
      type: object
      required: [entrypoint, host, path, why, verdicts]
      properties:
        entrypoint: {type: string}
        host: {type: string, description: "as rules see it"}
        path: {type: string, description: "as rules see it"}
        router: {type: string, description: "missing if no router matches; the response is then 404"}
        service: {type: string, description: "missing if a middleware responds or a child router decides"}
        middlewares: {type: array, items: {type: string}, description: "in the order in which they run"}
        below: {type: array, items: {type: string}, description: "child routers, which see the request after the middlewares"}
        why: {type: string, description: "why the router takes precedence over other matches"}
        verdicts: {type: array, items: {$ref: "#/components/schemas/Verdict"}, description: "all routers of the entrypoint, in evaluation order"}
        services: {type: array, items: {$ref: "#/components/schemas/ExplainedService"}, description: "the service, followed by the services nested in it"}
        protocol: {type: string, description: "tcp or udp, and then host is the server name; missing for HTTP"}
        refusedBy: {type: string, description: "the TCP or UDP ipAllowList that refuses the client; services is then the route of admitted clients"}
        notEvaluated: {type: array, items: {type: string}, description: "the middlewares whose decision about the client is unknown"}
    Verdict:
      description: "Whether a router matches a request, and why. The values in header and query matchers are hidden."
      type: object
      required: [router, rule, priority, matched, finding]
      properties:
        router: {type: string}
        rule: {type: string}
        priority: {type: integer}
        matched: {type: boolean}
        finding: {type: string}
    ExplainedService:
      description: "A service that a request can reach."
      type: object
      required: [name, kind]
      properties:
        name: {type: string}
        kind: {type: string, description: "as in Service"}
        state: {type: string, description: "as in ServiceTraffic; only for a load balancer"}
        reason: {type: string, description: "why the state is not ok"}
        services: {type: array, items: {type: string}, description: "nested services"}
        servers: {type: array, items: {$ref: "#/components/schemas/ExplainedServer"}}
        strategy: {type: string, description: "only for a load balancer"}
        chosen: {type: string, description: "address of the server that the client would get, if that is determined"}
        choice: {type: string, description: "why that server, or why it is not determined"}
    ExplainedAddress:
      description: "The state of a virtual IP, or of a server in one service, with its causes."
      type: object
      required: [kind, address, state, change]
      properties:
        kind: {type: string, enum: [server, virtual IP]}
        address: {type: string}
        name: {type: string}
        service: {type: string}
        protocol: {type: string}
        state: {type: string, description: "for people; the words may change"}
        reason: {type: string}
        evidence: {type: array, items: {type: string}}
        change: {type: string, description: "what would change the state"}
    ExplainedServer:
      description: "A server that a request can reach."
      type: object
      required: [address, state, health, weight]
      properties:
        address: {type: string}
        name: {type: string}
        state: {type: string, description: "as in BackendTraffic"}
        reason: {type: string, description: "why the state is not up"}
        health: {type: string, description: "the result of health checks: up, down or unknown"}
        weight: {type: integer}
        backup: {type: boolean, description: "as in Backend"}
    Source:
      description: "A discovery source of a service, a provider such as Docker, or something that is left out of what a provider has found."
      type: object
      required: [service, protocol, source, outcome, ttlSeconds, held, stale, endpoints, attempts]
      properties:
        service: {type: string, description: "empty if it is not for one service"}
        protocol: {type: string, description: "protocol of the service: tcp, udp or http; may be empty if service is"}
        source: {type: string, description: "kind and name, such as dnsSRV _postgres._tcp.orders.internal"}
        leftOut: {type: string, description: "the object that is left out because of the error, such as http.routers.shop; missing = none"}
        resolver: {type: string, description: "name of the resolver; missing = that of the system, or not needed"}
        outcome: {type: string, enum: [ok, empty, failed, unasked], description: "result of the last lookup, or unasked before the first"}
        error: {type: string, description: "error of the last lookup, even if a part of the result is used"}
        asked: {type: string, format: date-time, description: "end of the last lookup; missing = none yet"}
        answered: {type: string, format: date-time, description: "time of the last valid result; missing = never"}
        next: {type: string, format: date-time, description: "time of the next lookup; missing = when the source changes"}
        ttlSeconds: {type: number, description: "TTL of the result; 0 = none"}
        held: {type: boolean, description: "some endpoints are kept although the last result does not have them"}
        stale: {type: boolean, description: "the last lookup failed, and an earlier result is used"}
        endpoints: {type: integer, description: "number of current endpoints"}
        objects: {type: integer, description: "routers, services and middlewares of a provider's answer; missing = not a provider, or none"}
        unconfirmed: {type: integer, description: "those that the last result lacks and that stay in use, because they pass their health check; missing = 0"}
        attempts: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "by outcome: ok, empty, failed"}
    SetPrimary:
      type: object
      required: [service, backend]
      additionalProperties: false
      properties:
        service: {type: string}
        backend: {type: string, description: "address of a server that accepts writes"}
        protocol: {type: string, description: "tcp, udp or http; default: tcp if there is such a service"}
        by: {type: string, description: "name to record, up to 64 bytes"}
    ConfirmSources:
      type: object
      required: [service]
      additionalProperties: false
      properties:
        service: {type: string}
        protocol: {type: string, enum: [tcp, udp, http], description: "missing = any"}
        by: {type: string, description: "name to record, up to 64 bytes"}
    ConfirmedSources:
      type: object
      required: [removed]
      properties:
        removed: {type: integer, description: "number of servers that are not used any more"}
    SourceCount:
      description: "Counts discovery sources by their last result."
      type: object
      required: [total, outcomes, held]
      properties:
        total: {type: integer}
        outcomes: {type: object, additionalProperties: {type: integer}, description: "by result of the last lookup"}
        held: {type: object, additionalProperties: {type: integer}, description: "number of these with held endpoints"}
    RenewCertificates:
      description: "Exactly one property must be set."
      type: object
      additionalProperties: false
      properties:
        names: {type: array, items: {type: string}, description: "selects the certificates that cover these names"}
        all: {type: boolean}
    Certificate:
      description: "A certificate that weir presents to clients."
      type: object
      required: [names, issuer, notBefore, notAfter, key, fingerprint, default, routers]
      properties:
        names: {type: array, items: {type: string}, description: "DNS names and addresses"}
        issuer: {type: string, description: "distinguished name of the authority"}
        notBefore: {type: string, format: date-time}
        notAfter: {type: string, format: date-time}
        key: {type: string, description: "algorithm and size of the public key, such as ECDSA P-256"}
        fingerprint: {type: string, description: "SHA-256 of the certificate in hexadecimal"}
        file: {type: string, description: "missing = not from a file"}
        default: {type: boolean, description: "for clients that ask for no name, or for one without a certificate"}
        routers: {type: array, items: {$ref: "#/components/schemas/CertificateUse"}, description: "routers for hosts of this certificate"}
        resolver: {type: string, description: "entry of certificatesResolvers; missing = weir does not get this certificate itself. One that is not here yet has no issuer, key and fingerprint, and times in the year 1"}
        failedAt: {type: string, format: date-time, description: "when the last attempt failed"}
        nextOrder: {type: string, format: date-time, description: "when weir renews it, or tries again to get it"}
        error: {type: string, description: "of the last attempt to get it; missing = it succeeded"}
    CertificateUse:
      description: "A router whose clients may get a certificate."
      type: object
      required: [name, protocol]
      properties:
        name: {type: string}
        protocol: {type: string}
    Cluster:
      description: "The cluster as seen by this node. Counters start at 0 with the process."
      type: object
      required: [name, node, settled, encrypted, awareness, members, tables, disagreements, cells, orders, gossipQueue, gossipAgeSeconds, inboxWaitSeconds, sent, received, dropped, refused, saves, savesFailed]
      properties:
        name: {type: string}
        node: {type: string, description: "name of this node"}
        settled: {type: boolean, description: "reports of the other nodes have arrived since the start, or the wait for them has timed out"}
        encrypted: {type: boolean, description: "traffic between the nodes is encrypted"}
        awareness: {type: integer, description: "memberlist health score of this node; 0 = healthy"}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}, description: "all current and former members, including this node, sorted by name"}
        virtualAddresses: {type: array, items: {$ref: "#/components/schemas/VirtualAddress"}, description: "in the order of the configuration"}
        virtualAddressesTaken: {type: integer, format: int64, minimum: 0, description: "how often this node has taken one"}
        tables: {type: array, items: {$ref: "#/components/schemas/Table"}, description: "hash tables of the services that use one"}
        conflicts: {type: array, items: {$ref: "#/components/schemas/NameConflict"}, description: "recent ones"}
        disagreements: {type: integer, format: int64, minimum: 0, deprecated: true, description: "always 0"}
        cells: {type: integer, description: "replicated records of all members, including tombstones"}
        orders: {type: integer, description: "overrides, including cancelled ones"}
        gossipQueue: {type: integer, description: "packets waiting to be gossiped"}
        gossipAgeSeconds: {type: number, description: "waiting time of the oldest of them"}
        inboxWaitSeconds: {type: number, description: "recent maximum waiting time of a received message"}
        sent: {$ref: "#/components/schemas/ClusterSent"}
        received: {$ref: "#/components/schemas/ClusterReceived"}
        dropped: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "lost because of full queues or missing connections, by reason; the content is sent again later"}
        refused: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "rejected, by reason"}
        saves: {type: integer, format: int64, minimum: 0, description: "writes of the state file"}
        savesFailed: {type: integer, format: int64, minimum: 0, description: "failed ones"}
    ClusterSent:
      description: "Counts sent data. Messages are those of weir; packets and streams include those of memberlist."
      type: object
      required: [gossiped, direct, streamed, packets, packetBytes, streams, streamBytes]
      properties:
        gossiped: {type: integer, format: int64, minimum: 0, description: "messages sent by gossip"}
        direct: {type: integer, format: int64, minimum: 0, description: "messages to one member, as packets"}
        streamed: {type: integer, format: int64, minimum: 0, description: "messages to one member, over connections"}
        packets: {type: integer, format: int64, minimum: 0}
        packetBytes: {type: integer, format: int64, minimum: 0}
        streams: {type: integer, format: int64, minimum: 0, description: "connections opened by this node"}
        streamBytes: {type: integer, format: int64, minimum: 0}
    ClusterReceived:
      description: "Counts received data."
      type: object
      required: [messages, cells, beacons, pulls, packets, packetBytes, streams, streamBytes]
      properties:
        messages: {type: integer, format: int64, minimum: 0}
        cells: {type: integer, format: int64, minimum: 0, description: "records in these messages, including known ones"}
        beacons: {type: integer, format: int64, minimum: 0, description: "heartbeats of members"}
        pulls: {type: integer, format: int64, minimum: 0, description: "requests for missing records"}
        packets: {type: integer, format: int64, minimum: 0}
        packetBytes: {type: integer, format: int64, minimum: 0}
        streams: {type: integer, format: int64, minimum: 0, description: "connections opened by other nodes"}
        streamBytes: {type: integer, format: int64, minimum: 0}
    Member:
      description: "A current or former member of the cluster, as seen by this node. Fields reported by the member itself are only present while it is alive."
      type: object
      required: [name, address, self, state, distrusted, awareness, rttSeconds, delaySeconds, configHash, generation, sameConfig]
      properties:
        name: {type: string}
        address: {type: string}
        self: {type: boolean}
        state: {type: string, enum: [alive, failed, left]}
        since: {type: string, format: date-time, description: "time of the last state change; missing for this node"}
        version: {type: string, description: "version of weir"}
        lastHeard: {type: string, format: date-time, description: "time of its last heartbeat; missing for this node, and before the first one"}
        doubt: {type: string, description: "why its health reports are unreliable, as text that follows its name; missing = they are reliable"}
        distrusted: {type: boolean, deprecated: true, description: "always false"}
        awareness: {type: integer, description: "memberlist health score of the node; 0 = healthy"}
        rttSeconds: {type: number, description: "smoothed round-trip time; 0 = not measured"}
        delaySeconds: {type: number, description: "smoothed time until it has the updates of this node; 0 = not measured"}
        configHash: {type: string, description: "hash of its configuration, for comparison between members; empty = unknown"}
        generation: {type: integer, format: int64, minimum: 0, description: "number of configurations it has loaded"}
        sameConfig: {type: boolean, description: "whether its configuration equals that of this node"}
        stateUnwritable: {type: boolean, description: "it cannot write its state file, so overrides and keys are lost in a restart"}
        stateUnusable: {type: boolean, description: "its state file was unusable at its start"}
        addresses: {type: array, items: {$ref: "#/components/schemas/VirtualAddress"}, description: "virtual IPs that it has"}
        traffic: {$ref: "#/components/schemas/Rates", description: "the node's total rates over the last minute, up to ten seconds old; missing if the node does not share its rates"}
    VirtualAddress:
      description: "An address of the cluster that moves between its nodes."
      type: object
      required: [address]
      properties:
        address: {type: string}
        node: {type: string, description: "node that has it; missing = none, or the member that it is listed for"}
        since: {type: string, format: date-time, description: "since when the node has it"}
        lastMove: {type: string, description: "how the address came to its owner, if this node took part in that"}
        lastMoveAt: {type: string, format: date-time}
    Forget:
      description: "Request body to forget a retired node."
      type: object
      required: [node]
      properties:
        node: {type: string}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
    Forgotten:
      description: "Response to a request to forget a node."
      type: object
      required: [node, acked, missing]
      properties:
        node: {type: string}
        acked: {type: array, items: {type: string}, description: "members that have forgotten the node"}
        missing: {type: array, items: {type: string}, description: "members that have not confirmed yet"}
    Move:
      description: "Request body to move a virtual IP to another node, and the response to that."
      type: object
      required: [address, node]
      properties:
        address: {type: string}
        node: {type: string, description: "that is to have it"}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
    Table:
      description: "Groups the members by their hash table for a service. If the tables differ, a client may reach different backends through different members."
      type: object
      required: [service, protocol, groups]
      properties:
        service: {type: string}
        protocol: {type: string}
        groups: {type: array, items: {$ref: "#/components/schemas/TableGroup"}, description: "largest first"}
    TableGroup:
      description: "Members with the same table."
      type: object
      required: [members]
      properties:
        sum: {type: string, description: "checksum of the table in hexadecimal; missing = unknown"}
        members: {type: array, items: {type: string}}
    NameConflict:
      description: "A name claimed by two nodes."
      type: object
      required: [name, holder, claimant, first, last, count, alarm]
      properties:
        name: {type: string}
        holder: {type: string, description: "address of the node that has the name, as seen by this node"}
        claimant: {type: string}
        first: {type: string, format: date-time, description: "time of the first claim"}
        last: {type: string, format: date-time}
        count: {type: integer, description: "number of claims"}
        alarm: {type: boolean, description: "it has lasted too long for a node that only changed its address"}
    ClusterStatus:
      description: "Summary of the cluster for `weir status`."
      type: object
      required: [name, node, settled, encrypted, members]
      properties:
        name: {type: string}
        node: {type: string, description: "name of this node"}
        settled: {type: boolean}
        encrypted: {type: boolean}
        members: {type: object, additionalProperties: {type: integer}, description: "by state, including this node"}
        configDrift: {type: array, items: {type: string}, description: "live members whose configuration differs from that of this node"}
        tableDrift: {type: array, items: {type: string}, description: "services whose tables differ, such as 'orders (tcp)'"}
        contested: {type: array, items: {type: string}, description: "names claimed by two nodes"}
        virtualAddresses: {type: array, items: {$ref: "#/components/schemas/VirtualAddress"}}
    Drain:
      description: "Request body for drain and undrain."
      type: object
      required: [service]
      properties:
        service: {type: string}
        protocol: {type: string, enum: [tcp, udp, http], description: "may be missing if the service name is unique"}
        backend: {type: string, description: "address of the backend; missing = all backends of the service, including future ones"}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
        over: {type: number, description: "drain only: seconds over which the open connections end; 0 = they continue"}
    Weight:
      description: "Request body to set a weight, or to reset it to the configured one."
      type: object
      required: [service, weight]
      properties:
        service: {type: string}
        protocol: {type: string, enum: [tcp, udp, http], description: "as in Drain"}
        backend: {type: string, description: "as in Drain; for a weighted service, the name of one of its services"}
        weight: {type: [integer, "null"], minimum: 0, description: "null = the configured weight, or share"}
        by: {type: string, description: "as in Drain"}
        share: {type: number, minimum: 0, maximum: 100, description: "in place of weight: percent of the service's traffic that a backend gets"}
        steps: {$ref: "#/components/schemas/Steps", description: "with share: raise it step by step"}
    Steps:
      description: "How the share of a backend is raised. When the condition fails, the backend gets the weight again that it had before."
      type: object
      required: [by, every]
      properties:
        by: {type: number, description: "percent of the traffic that each step adds"}
        every: {type: number, minimum: 1, description: "seconds from one step to the next"}
        while: {type: string, description: "condition such as errors<1%; several are separated by commas"}
    Ordered:
      description: "Result of an override."
      type: object
      required: [acked, missing, backends]
      properties:
        acked: {type: array, items: {type: string}, description: "names of the nodes that have saved the override"}
        missing: {type: array, items: {type: string}, description: "names of members that have not confirmed it yet; they will get it"}
        failed: {type: array, items: {type: string}, description: "names of nodes that stopped responding; they will get it when they are back"}
        backends: {type: integer, description: "number of affected backends of this node"}
        switchover: {type: boolean, description: "the drained server was active, so another server takes over"}
        switchoverWaitSeconds: {type: number, description: "how long its sessions may continue before that"}
    StandingOrder:
      description: "An active override."
      type: object
      required: [service, protocol, drained, weight, node, since]
      properties:
        service: {type: string}
        protocol: {type: string}
        backend: {type: string, description: "missing = the whole service"}
        drained: {type: boolean, description: "true for a drain, false for a weight"}
        weight: {type: integer, description: "weight that replaces the configured one; 0 for a drain"}
        share: {type: number, description: "percent of the service's traffic, in place of the weight"}
        by: {type: string, description: "name given by the client"}
        node: {type: string, description: "node that received the override"}
        since: {type: string, format: date-time}
    Held:
      description: "A service that is held, or has just been released."
      type: object
      required: [service, protocol, until, waiting, nodes, missing]
      properties:
        service: {type: string}
        protocol: {type: string}
        until: {type: string, format: date-time, description: "when the hold ends automatically"}
        by: {type: string, description: "name given by the client"}
        waiting: {type: integer, format: int64, description: "connections and requests that wait at this node"}
        nodes: {type: array, items: {$ref: "#/components/schemas/HeldNode"}, description: "that have confirmed the hold"}
        missing: {type: array, items: {type: string}, description: "members that have not confirmed it"}
    HeldNode:
      description: "A node that holds a service."
      type: object
      required: [name, open]
      properties:
        name: {type: string}
        open: {type: integer, description: "connections and requests of the service that are still in flight"}
    HoldRequest:
      description: "Request body for hold."
      type: object
      required: [service, for]
      properties:
        service: {type: string}
        protocol: {type: string, description: "tcp, udp or http; may be missing if the service name is unique"}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
        for: {type: string, description: "when the hold ends automatically: a duration such as 30s, at most 1h"}
    ReleaseRequest:
      description: "Request body for release."
      type: object
      required: [service]
      properties:
        service: {type: string}
        protocol: {type: string, description: "tcp, udp or http; may be missing if the service name is unique"}
        by: {type: string, description: "name to record for the command, up to 64 bytes"}
    Keys:
      description: "Fingerprints of the keys that encrypt traffic between the nodes."
      type: object
      required: [fingerprints, acked, missing]
      properties:
        fingerprints: {type: array, items: {type: string}, description: "all decrypt, the first encrypts"}
        retiring: {type: array, items: {type: string}, description: "removed, but still used to decrypt until no member can encrypt with them"}
        changed: {type: string, description: "the changed key, in the response to a change"}
        acked: {type: array, items: {type: string}, description: "names of the nodes that have confirmed these keys; empty = the keys were never changed by a command, and each node uses its key file"}
        missing: {type: array, items: {type: string}, description: "members that have not confirmed them"}
    KeyChange:
      description: "Request body for a change of the keys."
      type: object
      required: [do]
      properties:
        do: {type: string, enum: [install, use, remove]}
        secret: {type: string, format: byte, description: "key to install: at least 16 bytes, in base64"}
        fingerprint: {type: string, description: "fingerprint of the key to use or remove"}
    HTTPStats:
      description: "Counts HTTP requests. Each request is counted once, at its end."
      type: object
      required: [requests, duration, bytesIn, bytesOut]
      properties:
        requests: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "by class of the status sent to the client, or for a backend, received from it: 1xx, 2xx, 3xx, 4xx, 5xx, or aborted"}
        duration: {$ref: "#/components/schemas/Histogram"}
        bytesIn: {type: integer, format: int64, minimum: 0, description: "request bodies, without chunk overhead"}
        bytesOut: {type: integer, format: int64, minimum: 0, description: "response bodies"}
        calls: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "gRPC calls of a service, by status name; none = no status was received; missing = there were no calls"}
    HTTP2Stats:
      description: "Counts HTTP/2 connections of clients and their streams. Streams that became requests are also counted in HTTPStats, at their end."
      type: object
      required: [connections, active, streams, activeStreams, reset, goAways]
      properties:
        connections: {type: integer, format: int64, minimum: 0, description: "total"}
        active: {type: integer, format: int64, description: "currently open"}
        streams: {type: integer, format: int64, minimum: 0, description: "total, without those that did not become requests"}
        activeStreams: {type: integer, format: int64}
        reset: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "streams rejected, or reset by either side, by reason; without those that ended with their connection"}
        goAways: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "connections on which weir sent GOAWAY, by reason; reasons that start with h2- are errors of the client"}
    HTTP3Stats:
      description: "Counts HTTP/3 connections of clients, which are also counted in the fields for all connections, and their streams."
      type: object
      required: [connections, active, streams, activeStreams, failedHandshakes, bytesIn, bytesOut, packetsSent, packetsLost, goAways]
      properties:
        connections: {type: integer, format: int64, minimum: 0, description: "total, after their handshake"}
        active: {type: integer, format: int64, description: "currently open"}
        streams: {type: integer, format: int64, minimum: 0, description: "requests, total"}
        activeStreams: {type: integer, format: int64}
        failedHandshakes: {type: integer, format: int64, minimum: 0}
        bytesIn: {type: integer, format: int64, minimum: 0, description: "of UDP datagrams, with all that QUIC adds and repeats"}
        bytesOut: {type: integer, format: int64, minimum: 0, description: "likewise"}
        packetsSent: {type: integer, format: int64, minimum: 0}
        packetsLost: {type: integer, format: int64, minimum: 0, description: "of those sent"}
        goAways: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "connections that weir has told to end, by reason; reasons that start with h3- are errors of the client"}
    Histogram:
      description: "A histogram of durations."
      type: object
      required: [bounds, counts, sum]
      properties:
        bounds: {type: array, items: {type: number}, description: "upper limits of the buckets in seconds, inclusive, in ascending order"}
        counts: {type: array, items: {type: integer, format: int64, minimum: 0}, description: "number of durations in each bucket, not cumulative; the last one, beyond bounds, is for longer ones"}
        sum: {type: number, description: "sum of all durations, in seconds"}
    UDPStats:
      description: "Counts datagrams and flows. The number of flows and their bytes are in the fields for connections."
      type: object
      required: [datagramsIn, datagramsOut, dropped, failed, moved, ended]
      properties:
        datagramsIn: {type: integer, format: int64, minimum: 0, description: "from clients, forwarded to backends"}
        datagramsOut: {type: integer, format: int64, minimum: 0, description: "from backends, forwarded to clients"}
        dropped: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "dropped datagrams, both directions, by reason; for a service: those with a known service"}
        moved: {type: integer, format: int64, minimum: 0, description: "number of times that a flow moved to another backend, including retried"}
        retried: {type: integer, format: int64, minimum: 0, description: "number of times that a DNS query was sent to another backend"}
        ended: {type: object, additionalProperties: {type: integer, format: int64, minimum: 0}, description: "ended flows, by reason as in the access log"}
        failed: {type: integer, description: "datagrams that found no server, were refused, or got no expected response"}
    Version:
      description: "Response of /version and output of `weir version --json`."
      type: object
      required: [version, commit, goVersion, flavor]
      properties:
        version: {type: string}
        commit: {type: string}
        goVersion: {type: string}
        flavor: {type: string, description: "The build: slim, default or full."}
    WhoAmI:
      description: "Who is logged in."
      type: object
      required: [name, role, login]
      properties:
        name: {type: string, description: "of the token or the client certificate; empty = no login was needed"}
        role: {type: string, enum: [readOnly, full]}
        login: {type: string, enum: [token, certificate, router, none], description: "router = at a middleware of the router that the request came through"}
        hint: {type: string, description: "how a reader without a login gets more permissions"}
    Reloaded:
      description: "Response to a successful reload."
      type: object
      required: [generation]
      properties:
        generation: {type: integer, format: int64, minimum: 0}
        restartNeeded: {type: string, description: "describes the settings that are not in effect"}
    Upgrade:
      description: "Body of an upgrade request."
      type: object
      properties:
        timeoutSeconds: {type: number, minimum: 0, maximum: 3600, default: 60, description: "until the new process must be ready"}
        probationSeconds: {type: number, minimum: 0, maximum: 3600, default: 10, description: "how long the old process takes over again if the new one dies"}
    Upgraded:
      description: "Response to a successful upgrade."
      type: object
      required: [pid, version]
      properties:
        pid: {type: integer, description: "of the new process"}
        version: {type: string, description: "of the new process"}
    LogLevel:
      description: "Body of log-level requests and responses."
      type: object
      required: [level]
      properties:
        level: {type: string, description: "debug, info, warn or error"}
        seconds: {type: number, minimum: 0, maximum: 86400, description: "time after which the configured level applies again; 0 = no limit"}
