// Package textfile reads secret, token and key files as editors, shells and templates leave them. Rules for file modes and
// pipes are left to the callers. It also has the rules for durations, numbers and quotes that all files and flags share. No
// error quotes a file's content.
package textfile
