using Pryvd.Backup;

namespace Pryvd.Tests.Backup;

/// <summary>S5: the output of restic is parsed correctly although it differs between versions.</summary>
public sealed class ResticOutputTests
{
    /// <summary>A file that is deleted while its folder is being read does not make the backup fail.</summary>
    [Theory]
    [InlineData(
        """{"message_type":"error","error":{"Op":"lstat","Path":"/data/a","Err":2},"during":"archival","item":"/data/a"}"""
    )]
    [InlineData("""{"message_type":"error","error":{},"during":"archival","item":"/no/such/folder"}""")]
    [InlineData(
        """{"message_type":"error","error":{"message":"lstat /data/a: no such file or directory"},"during":"archival","item":"/data/a"}"""
    )]
    [InlineData(
        """{"message_type":"error","error":{"message":"Readdirnames /data failed: open /data: no such file or directory"},"during":"archival","item":"/data"}"""
    )]
    [InlineData("Warning: at least one source file could not be read")]
    [InlineData("""{"message_type":"exit_error","code":3,"message":"Warning: at least one source file could not be read"}""")]
    public void A_file_that_vanished_is_not_reported(string line) => Assert.Null(ResticOutput.ErrorText(line));

    [Theory]
    [InlineData(
        """{"message_type":"error","error":{"Op":"open","Path":"/data/a","Err":13},"during":"archival","item":"/data/a"}""",
        "/data/a: Permission denied"
    )]
    [InlineData("""{"message_type":"error","error":{},"during":"archival","item":"/"}""", "archival")]
    [InlineData("""{"message_type":"error","error":{},"during":"archival","item":"/no/such/caf\ufffd"}""", "archival")]
    [InlineData(
        """{"message_type":"error","error":{"message":"open /data/no such file or directory: permission denied"},"during":"archival","item":"/data/a"}""",
        "open /data/no such file or directory: permission denied"
    )]
    [InlineData(
        """{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}""",
        "Fatal: wrong password or no key found"
    )]
    [InlineData("Fatal: unable to open config file", "Fatal: unable to open config file")]
    public void All_other_errors_are_reported(string line, string output) =>
        Assert.Contains(output, ResticOutput.ErrorText(line)!, StringComparison.Ordinal);

    [Fact]
    public void A_stack_trace_does_not_hide_the_cause()
    {
        string[] lines =
        [
            "ciphertext verification failed",
            "github.com/restic/restic/internal/repository.(*Repository).LoadUnpacked",
            "\tgithub.com/restic/restic/internal/repository/repository.go:200",
            "main.main",
            "runtime.goexit",
            "\truntime/asm_amd64.s:1594",
        ];

        Assert.Equal(lines[..1], lines.Select(ResticOutput.ErrorText).OfType<string>());
    }

    /// <summary>A new repository may be created only if the storage itself confirms that none exists.</summary>
    [Theory]
    [InlineData(
        "Fatal: unable to open config file: stat /mnt/config: no such file or directory\nIs there a repository at the following location?\n/mnt",
        true
    )]
    [InlineData(
        "Fatal: unable to open config file: <config/> does not exist\nIs there a repository at the following location?\nrest:http://h/x/",
        true
    )]
    [InlineData("Fatal: unable to open config file: Stat: The specified key does not exist.", true)]
    [InlineData("Fatal: unable to open config file: Stat: b2_download_file_by_name: 404: ", true)]
    [InlineData(
        "Fatal: repository does not exist: unable to open config file: stat /mnt/config: no such file or directory",
        true
    )]
    [InlineData(
        "Fatal: unable to open config file: client.Head: Head \"http://h:404/404/config\": dial tcp 127.0.0.1:404: connect: connection refused",
        false
    )]
    [InlineData(
        "Fatal: unable to open config file: unexpected HTTP response (503): 503 Service Unavailable\n"
            + "Is there a repository at the following location?\nrest:http://not found/",
        false
    )]
    [InlineData("Fatal: unable to open config file: stat /mnt/config: stale NFS file handle", false)]
    [InlineData(
        "subprocess ssh: Connection refused\nFatal: unable to open repository at sftp:h:/x: unable to start the sftp session, error: EOF",
        false
    )]
    public void An_unreachable_repository_is_not_treated_as_missing(string output, bool isMissing)
    {
        Assert.Equal(isMissing, ResticOutput.IsMissing(output));
        Assert.Contains(
            isMissing ? "There are no backups at PLACE" : "PLACE cannot be reached",
            ResticOutput.Explain(output, "PLACE"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("restic 0.14.0 compiled with go1.19.8 on linux/amd64\n", false)]
    [InlineData("restic 0.15.0 compiled with go1.19.5 on linux/amd64\n", true)]
    [InlineData("restic 0.18.1-dev (compiled manually) compiled with go1.24.4 on linux/amd64\n", true)]
    [InlineData("restic 1.0.0\n", true)]
    [InlineData("", false)]
    public void Only_some_versions_restore_sparse_files(string version, bool isSparse) =>
        Assert.Equal(isSparse, ResticOutput.WritesSparse(version));
}
