using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Exec;

/// <summary>
/// Carries out a <see cref="Pryv.V1.FileOrder"/> over its standard streams. It runs as root for a container, and as the instance's
/// user otherwise.
/// </summary>
internal static class CopyProcess
{
    public const string Verb = "copy-work";

    /// <summary>Differs from all answers of the action 'find'.</summary>
    private const int Failed = 4;

    private const int BufferBytes = 64 << 10;

    public static int Run(string[] arguments)
    {
        // A hangup also closes the input, after which the unfinished files are deleted.
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => signal.Cancel = true);
        try
        {
            if (arguments is not [var action, var name, var folder, .. var rest] || name.Contains('/') || name is "." or "..")
            {
                throw new InvalidDataException($"'pryvd {Verb}' has invalid arguments");
            }

            using var container = rest is [var pid, var ticks, var isStopped, var serviceUser, var user]
                ? new ContainerFiles(int.Parse(pid, CultureInfo.InvariantCulture), ticks)
                {
                    IsTemporary = bool.Parse(isStopped),
                    ServiceUser = serviceUser,
                    RequestedUser = user,
                }
                : null;
            return Run(action, folder, name, container);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(failure is EndOfStreamException ? "the data ended too early" : failure.Message);
            return Failed;
        }
    }

    /// <summary>Converts text to the form that <see cref="DiskFolder"/> uses.</summary>
    public static string ToDiskName(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    public static string ToText(string diskName) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(diskName));

    /// <summary>Returns null unless the entry is a folder. A link is not followed.</summary>
    public static DiskFolder? OpenFolder(DiskFolder parent, string name) =>
        parent.Stat(name) is { IsFolder: true } ? parent.OpenFolder(name) : null;

    private static int Run(string action, string path, string name, ContainerFiles? container)
    {
        using var folder = Open(path, container);
        if (action == "find")
        {
            using var inner = Open(Path.Join(path, name), container);
            return (folder, inner) switch
            {
                (null, _) => 2,
                (_, not null) => 0,
                _ => folder.Stat(ToDiskName(name)) is null ? 1 : 3,
            };
        }

        if (folder is null || (action == "pack" && name.Length > 0 && folder.Stat(ToDiskName(name)) is null))
        {
            throw new IOException($"{Path.Join(path, name)}: No such file or directory");
        }

        if (action == "pack")
        {
            using var output = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, BufferBytes);
            new FolderPacker(output, container, path =>
                Console.Error.WriteLine($"note: {path} is no ordinary file, and was skipped.")
            ).Run(folder, ToDiskName(name));
            return 0;
        }

        using var input = new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, BufferBytes);
        new FolderUnpacker(folder, container, Console.Error) { KeepsOwners = action == "restore" }.Run(input);
        return 0;
    }

    private static DiskFolder? Open(string path, ContainerFiles? container)
    {
        if (container is not null)
        {
            return container.OpenFolder(ToDiskName(path));
        }

        return Directory.Exists(path) ? DiskFolder.Open(path) : null;
    }
}
