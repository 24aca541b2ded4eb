// Command image builds a container image from a directory, without a container engine, in the format that docker load, podman load and
// ctr image import read. The build is reproducible.
package main
