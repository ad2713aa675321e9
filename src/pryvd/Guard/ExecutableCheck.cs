using System.Buffers.Binary;
using System.Text;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Guard;

/// <summary>
/// Checks an executable before it is started, in order to report a precise error. The wrapper programs that set the limits and
/// the user report only a generic failure. They also try to run a file as a shell script if the kernel cannot execute it.
/// </summary>
internal static class ExecutableCheck
{
    private const int HeadBytes = 256;
    private const int MachineOffset = 18;
    private const int Executable = 1;
    private const string BinfmtFolder = "/proc/sys/fs/binfmt_misc";
    private static readonly byte[] _elf = [0x7f, (byte)'E', (byte)'L', (byte)'F'];
    private static readonly Lazy<ushort> _ownMachine = new(() => MachineOf(Head("/proc/self/exe")));

    /// <summary>Maps an ELF machine type to another type that it can also run: x86-64 runs i386, and arm64 runs arm.</summary>
    private static readonly Dictionary<ushort, ushort> _compatibleMachines = new() { [62] = 3, [183] = 40 };

    /// <exception cref="GuardException">The path is relative or is a folder.</exception>
    public static void RequirePath(string executable)
    {
        if (!Path.IsPathFullyQualified(executable))
        {
            throw new GuardException($"The program '{executable}' is not an absolute path.");
        }

        if (Directory.Exists(executable))
        {
            throw new GuardException($"The program {executable} is a folder.");
        }
    }

    /// <param name="user">
    /// The Unix account that will run the executable, or null for the account of this process. The permissions of another account
    /// cannot be checked in advance.
    /// </param>
    /// <exception cref="GuardException">The executable cannot run; the message says why.</exception>
    public static void Require(string executable, SystemUser? user)
    {
        RequirePath(executable);
        // Permissions are checked only if the program runs as the current user. A noexec mount affects every user, so it is
        // always checked.
        if ((user is null ? FindError(executable) : FindMountError(executable)) is { } fault)
        {
            throw new GuardException($"{executable} could not be started: {fault}");
        }
    }

    private static string? FindError(string executable)
    {
        if (!File.Exists(executable))
        {
            return "no such file. Check the path, and that its package is installed on this node.";
        }

        if (Sys.Access(executable, Executable) != 0)
        {
            return FindMountError(executable)
                ?? "permission denied. Is the file executable, and can the user enter its parent folders?";
        }

        var head = Head(executable);
        if (Interpreter(head) is { } interpreter && !File.Exists(interpreter))
        {
            return $"no such file: the script's first line names {interpreter}. Is that interpreter installed on this node?";
        }

        return IsForeign(head) ? "the file is not an executable for this machine. Is it built for this architecture?" : null;
    }

    private static string? FindMountError(string executable) =>
        File.Exists(executable) && Sys.Access(executable, Executable) != 0 && FileSystem.WhyNotExecutable(executable) is { } mount
            ? $"{mount}."
            : null;

    /// <summary>Returns the first bytes of the file, or none if it is executable but not readable.</summary>
    private static byte[] Head(string executable)
    {
        try
        {
            using var file = new FileStream(
                executable,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete,
                bufferSize: 0
            );
            var head = new byte[HeadBytes];
            return head[..file.ReadAtLeast(head, HeadBytes, throwOnEndOfStream: false)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static string? Interpreter(byte[] head)
    {
        var text = head.AsSpan().StartsWith("#!"u8) ? Encoding.UTF8.GetString(head).Split('\n')[0][2..].Trim() : "";
        return text.Split(' ', '\t')[0] is { Length: > 0 } path && Path.IsPathFullyQualified(path) ? path : null;
    }

    /// <summary>
    /// Whether the file is for another architecture. Always false if a binfmt_misc handler is registered, because the kernel may
    /// then be able to run it.
    /// </summary>
    private static bool IsForeign(byte[] head) =>
        MachineOf(head) is > 0 and var machine
        && _ownMachine.Value is > 0 and var own
        && machine != own
        && machine != _compatibleMachines.GetValueOrDefault(own)
        && !(
            Directory.Exists(BinfmtFolder)
            && Directory.EnumerateFiles(BinfmtFolder).Any(file => Path.GetFileName(file) is not ("register" or "status"))
        );

    private static ushort MachineOf(byte[] head) =>
        head.Length > MachineOffset + 1 && head.AsSpan().StartsWith(_elf)
            ? BinaryPrimitives.ReadUInt16LittleEndian(head.AsSpan(MachineOffset))
            : (ushort)0;
}
