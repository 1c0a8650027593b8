package gateway

// supportedFeatures lists the features that pass the Gateway API conformance tests, sorted by name.
var supportedFeatures = []Feature{
	{"BackendTLSPolicy"}, {"BackendTLSPolicySANValidation"}, {"GRPCRoute"}, {"GRPCRouteNamedRouteRule"}, {"Gateway"}, {"GatewayAddressEmpty"},
	{"GatewayBackendClientCertificate"}, {"GatewayFrontendClientCertificateValidation"}, {"GatewayFrontendClientCertificateValidationInsecureFallback"},
	{"GatewayHTTPListenerIsolation"}, {"GatewayPort8080"}, {"GatewayStaticAddresses"}, {"HTTPRoute"}, {"HTTPRoute303RedirectStatusCode"},
	{"HTTPRoute307RedirectStatusCode"}, {"HTTPRoute308RedirectStatusCode"}, {"HTTPRouteBackendProtocolH2C"}, {"HTTPRouteBackendProtocolWebSocket"},
	{"HTTPRouteBackendRequestHeaderModification"}, {"HTTPRouteBackendTimeout"}, {"HTTPRouteCORS"}, {"HTTPRouteDestinationPortMatching"},
	{"HTTPRouteHostRewrite"}, {"HTTPRouteMethodMatching"}, {"HTTPRouteNamedRouteRule"}, {"HTTPRouteParentRefPort"}, {"HTTPRoutePathRedirect"},
	{"HTTPRoutePathRewrite"}, {"HTTPRoutePortRedirect"}, {"HTTPRouteQueryParamMatching"}, {"HTTPRouteRequestMirror"},
	{"HTTPRouteRequestMultipleMirrors"}, {"HTTPRouteRequestPercentageMirror"}, {"HTTPRouteRequestTimeout"}, {"HTTPRouteResponseHeaderModification"},
	{"HTTPRouteRetry"}, {"HTTPRouteSchemeRedirect"}, {"ListenerSet"}, {"ReferenceGrant"}, {"TCPRoute"}, {"TLSRoute"}, {"TLSRouteModeMixed"},
	{"TLSRouteModeTerminate"}, {"UDPRoute"},
}
