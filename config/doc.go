// Package config defines the configuration file as plain data: its types, a strict
// loader, checks that need no network, and a watcher for changes of the files.
//
// YAML, TOML and JSON are parsed into the same tree, whose nodes know file, line and
// column. The trees of several files are merged. One decoder then fills the types by
// reflection and reports what does not fit. Struct tags hold what a field means
// beyond its type, for the decoder, the dump and the JSON Schema alike:
//
//	yaml:"key"     the key; ",scalar" and ",object" mark the two members of a name-or-object type
//	doc:"..."      description, one or two sentences
//	enum:"a|b"     allowed words
//	strategies:"l4" the allowed words are the strategies of package upstream for "l4" or "http"
//	kernel:"..."   the data paths that support a layer-4 key. See forwarding_keys.go
//	also:"a=b"     further names of values
//	min, max       inclusive limits of numbers and durations
//	need:"true"    the key is required and must not be empty
//	default:"json" default, for the schema, of a value that depends on other keys
//	quoted:"true"  a number that may be quoted, as in Traefik's manual
//	auto:"true"    the value auto is the default, and means that the key is not written
//	lone:"true"    a list of objects that may be replaced by a single object
//	toggle:"bool"  true means the object with its defaults, and false means no object. "null" also accepts an empty
//	               value for no object; use it only if the absence of the object lets no more clients in
//
// Three tags classify keys for security. A key without the tag gets the strictest treatment:
//
//	secret:"..."   which part of the text a dump hides: all, hash, url, rule or no. See dump_secrets.go
//	provider:"..." whether providers may set the key: yes, pem, address, users or no. See decoder.admit
//	restricts:"no" the middleware never refuses a request, and hides none of its headers from the server.
//	               "yes" marks access control, which causes a warning if no router uses it
//
// viper only decides whether a process setting (log, accessLog, admin, engine)
// comes from a flag, a WEIR_* variable, the file or the default. The rest passes
// through it as one opaque value, because viper converts keys to lower case, splits
// them at dots and drops empty maps.
//
// Most files have the types and checks of one section, and are named after it. The others are grouped by prefix:
//
//	load      finds, reads and merges files, flags and variables
//	decode    fills the types from the merged tree
//	check     validates what concerns several sections, and finds warnings
//	invalid   skips or blocks invalid objects without lifting access control
//	provided  adds the objects of providers
//	problem   describes errors and suggests corrections
//	dump      writes and hashes the effective configuration
package config
