// Package textfile reads secret, token and key files as editors, shells and templates leave them. Rules for file modes and
// pipes are left to the callers. No error quotes a file's content.
package textfile
