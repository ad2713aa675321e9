using System.Diagnostics;

namespace Pryvd.Tests.Snapshots;

/// <summary>
/// A file system in an image file, mounted in a mount namespace of its own. The mount ends when this object is disposed or this
/// process exits.
/// </summary>
public sealed class PrivateDisk : IDisposable
{
    // Outside the namespace, $1/mnt/disk is a link into it.
    private const string Script = """
        [ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ]
        mkdir "$1/mnt"
        ln -s "/proc/$$/root$1/mnt/disk" "$1/mnt/disk"
        truncate -s "$3M" "$1/image"
        "mkfs.$2" -q "$1/image" >/dev/null
        mount -o loop "$1/image" "$1/mnt"
        mkdir "$1/mnt/disk" "$1/mnt/direct"
        echo mounted
        read -r end
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-fs-").FullName;
    private readonly Process _holder;

    /// <param name="fileSystem">ext4, xfs or btrfs.</param>
    public PrivateDisk(string fileSystem, int megabytes = 1_500)
    {
        string[] arguments =
        [
            "--mount",
            "--propagation",
            "private",
            "sh",
            "-ec",
            Script,
            "sh",
            _folder,
            fileSystem,
            $"{megabytes}",
        ];
        _holder = Process.Start(
            new ProcessStartInfo("unshare", arguments)
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        if (_holder.StandardOutput.ReadLine() != "mounted")
        {
            var error = _holder.StandardError.ReadToEnd();
            Dispose();
            throw new InvalidOperationException($"No {fileSystem} disk could be mounted: {error}");
        }
    }

    /// <summary>A folder for processes inside the namespace, which this process can also reach.</summary>
    public string Shared => $"{_folder}/mnt/disk";

    /// <summary>A folder for this process. Unlike <see cref="Shared"/>, its path can be resolved outside the namespace.</summary>
    public string Folder => $"/proc/{_holder.Id}/root{_folder}/mnt/direct";

    /// <summary>A command that runs its arguments inside the namespace.</summary>
    public string[] Enter => ["nsenter", $"--mount=/proc/{_holder.Id}/ns/mnt"];

    public string Image => $"{_folder}/image";

    public void Dispose()
    {
        _holder.StandardInput.Close();
        _holder.WaitForExit();
        _holder.Dispose();
        File.Delete(Shared);
        Directory.Delete(_folder, recursive: true);
    }
}
