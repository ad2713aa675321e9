using System.Text;

namespace Pryvd.Backup;

/// <summary>Gives the ssh of one restic process the cluster's key and the server's pinned host key. ssh reads both only from files.</summary>
internal sealed class SshIdentity : IDisposable
{
    private const string MemoryFolder = "/dev/shm";

    /// <summary>Naming a key turns off these defaults of ssh, with which a machine may already have access.</summary>
    private static readonly string[] DefaultKeys = ["~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"];

    private readonly List<FileStream> _files = [];

    /// <summary>The arguments for restic.</summary>
    public string[] Options { get; private set; } = [];

    /// <summary>Returns null unless 'backup setup' has stored the keys for this server.</summary>
    /// <exception cref="ResticException">The keys cannot be passed to ssh.</exception>
    public static SshIdentity? Open(Repository repository)
    {
        var key = repository.Environment.GetValueOrDefault(SftpLocation.KeyVariable, "");
        var hostKey = repository.Environment.GetValueOrDefault(SftpLocation.HostKeyVariable);
        if (SftpLocation.Parse(repository.Location) is not { } server || !server.IsPinnedBy(hostKey))
        {
            return null;
        }

        var identity = new SshIdentity();
        try
        {
            string[] command =
            [
                "ssh",
                "-oBatchMode=yes",
                "-oLogLevel=ERROR",
                "-oServerAliveInterval=15",
                "-oStrictHostKeyChecking=yes",
                .. server.HostKeyOptions(identity.Share(Encoding.UTF8.GetBytes($"{hostKey}\n"))),
                .. DefaultKeys.Prepend(identity.Share(Convert.FromBase64String(key))).Select(file => $"-oIdentityFile={file}"),
                "-s",
                .. server.SshTarget,
                "sftp",
            ];
            identity.Options = ["-o", $"sftp.command={string.Join(' ', command.Select(word => $"'{word}'"))}"];
            return identity;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or FormatException)
        {
            identity.Dispose();
            throw new ResticException($"The ssh key for {repository.Location} cannot be used: {failure.Message}");
        }
    }

    public void Dispose() => _files.ForEach(file => file.Dispose());

    /// <summary>Returns a path with the content. On Linux the file has no name, so a killed process leaves no key behind.</summary>
    private string Share(byte[] content)
    {
        var path = Path.Combine(Directory.Exists(MemoryFolder) ? MemoryFolder : Path.GetTempPath(), Path.GetRandomFileName());
        var options = Hosting.PrivateFile.WriteOptions(FileMode.CreateNew, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        (options.Options, options.Share) = (FileOptions.DeleteOnClose, FileShare.ReadWrite | FileShare.Delete);
        var file = new FileStream(path, options);
        _files.Add(file);
        if (OperatingSystem.IsLinux())
        {
            File.Delete(path);
            path = $"/proc/{Environment.ProcessId}/fd/{file.SafeFileHandle.DangerousGetHandle()}";
        }

        RandomAccess.Write(file.SafeFileHandle, content, 0);
        return path;
    }
}
