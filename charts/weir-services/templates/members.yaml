# The pods find each other in this Service's EndpointSlices before they are ready.
apiVersion: v1
kind: Service
metadata: { name: {{ include "weir-services.name" . }}-members }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "weir-services.selector" . | nindent 4 }}
  ports: [ { name: weir, port: {{ int .Values.clusterPort }} } ]
