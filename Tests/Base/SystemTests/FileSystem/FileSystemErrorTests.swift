import Glibc
import System
import Testing

@Suite("Errors of the file system")
struct FileSystemErrorTests {
    @Test("a full disk is named as such")
    func fullDisk() {
        #expect(
            FileSystemError(.write, errno: ENOSPC, path: "/a").description
                == "cannot write /a: the disk is full (No space left on device)")
    }

    @Test("a lack of descriptors is named with its remedy")
    func descriptors() {
        #expect(
            FileSystemError(.open, errno: EMFILE, path: "/a").description == """
                cannot open /a: the process has reached its limit of open files (Too many open files); \
                raise the limit (ulimit -n, or LimitNOFILE with systemd) and restart the process
                """)
        #expect(
            FileSystemError(.open, errno: ENFILE, path: "/a").description == """
                cannot open /a: the system has reached its limit of open files (Too many open files in system); \
                raise the sysctl fs.file-max
                """)
    }

    @Test("the description has words in place of the number")
    func words() {
        for errno in [EPERM, ENOENT, EIO, EACCES, EEXIST, EISDIR, EMFILE, EFBIG, EROFS, ENOLCK, ESTALE, EDQUOT] {
            let text = FileSystemError(.open, errno: errno, path: "/a").description
            #expect(text.allSatisfy { !$0.isNumber }, "\(text)")
        }
    }
}
