// Package space measures what this node stores: on its disks, against disk.limit, and for each project.
package space
