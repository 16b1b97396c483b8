module memoir/test/random/differential/memdb

go 1.27.0

require github.com/hashicorp/go-memdb v1.3.5

require (
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
)
