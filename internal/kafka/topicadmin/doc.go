// Package topicadmin creates, resizes and checks Belfry's topics. It knows their names and
// settings (package topic), but not the meaning of their records.
package topicadmin
