// Package discovery finds the servers of a service at run time. A Provider watches one source and emits its endpoints.
//
// A Provider always emits its full set, so that a receiver can merge sources and compare sets without keeping state. An
// unknown result is not an empty one: if a source fails, the last good set stays in use.
//
// A Resolver makes DNS queries. NewSRV and NewHost turn its answers into sets. The files, from the network inwards:
//
//   - dnsclient.go sends a query to one server and validates the reply;
//   - resolver.go selects servers, hedges, follows CNAME records and merges equal queries;
//   - answer.go reads a reply: records, authoritatively none, or an error;
//   - addresses.go caches the addresses of each target by family, and targets.go selects which to query;
//   - srvset.go turns records and addresses into endpoints with weights and priorities;
//   - confirm.go confirms a changed result;
//   - endpointhold.go decides which endpoints stay in use after an answer or a failure, and when to query again;
//   - refresh.go repeats the lookup.
//
// Nothing from the network is trusted: replies are limited in number, size and time, and quoted in errors.
package discovery
