package ingressnginx

import "testing"

func TestClientCannotChooseAuthServer(t *testing.T) {
	for address, want := range map[string]string{
		"https://$http_host/$http_a":             "https://{host}/{header.a}",
		"$scheme://login.$namespace$request_uri": "{scheme}://login.{var.namespace}{originalURI}",
		"https://$http_a/":                       "", "https://$cookie_a.test/": "", "https://a.$arg_a/": "", "https://$1/": "",
		"https://$ssl_server_name/": "", "https://a:$server_port/": "", "https:/$request_uri$1": "",
	} {
		s := NewController(Options{}).Read(Ingress{
			Hosts: []string{"a.test"}, Annotations: map[string]string{Prefix + "auth-url": address},
		})
		got := ""
		if !s.Results["auth-url"].Closes {
			got = s.Middlewares[0].Value.ForwardAuth.Address
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}
