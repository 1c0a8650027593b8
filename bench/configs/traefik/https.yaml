{{template "secure" .}}
