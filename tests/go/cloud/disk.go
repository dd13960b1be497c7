package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// slowFile is a file whose syncs take a fixed time. A loop device turns each flush of its file system into such a sync.
type slowFile struct {
	fs.Inode
	file  *os.File
	size  uint64
	delay time.Duration
}

func serveDisk(delay time.Duration, path, mountpoint string) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		log.Fatal(err)
	}
	info, err := file.Stat()
	if err != nil {
		log.Fatal(err)
	}
	root := &fs.Inode{}
	server, err := fs.Mount(mountpoint, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, DisableXAttrs: true},
		OnAdd: func(ctx context.Context) {
			disk := &slowFile{file: file, size: uint64(info.Size()), delay: delay}
			root.AddChild("disk", root.NewPersistentInode(ctx, disk, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	server.Wait()
}

func (f *slowFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, f.size
	return 0
}

func (f *slowFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (f *slowFile) Read(_ context.Context, _ fs.FileHandle, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	return fuse.ReadResultFd(f.file.Fd(), offset, len(into)), 0
}

func (f *slowFile) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	count, err := f.file.WriteAt(data, offset)
	return uint32(count), fs.ToErrno(err)
}

func (f *slowFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	began, path := time.Now(), f.file.Name()+".fault"
	fault, _ := os.ReadFile(path)
	if string(fault) == "fail" && os.Remove(path) == nil {
		return syscall.EIO
	}
	delay, err := time.ParseDuration(string(fault))
	if err != nil {
		delay = f.delay
	}
	sleepUntil(began.Add(delay))
	return 0
}
