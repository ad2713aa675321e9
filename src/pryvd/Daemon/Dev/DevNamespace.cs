using System.ComponentModel;
using System.Runtime.InteropServices;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>A mount namespace in which this account can mount FUSE, which the mirror needs. Its mounts end with it.</summary>
/// <param name="prefix">The command that runs another command in such a namespace.</param>
internal sealed class DevNamespace(string[] prefix)
{
    /// <summary>Tells the restarted program that it is in the namespace.</summary>
    public const string Flag = "--in-namespace";

    /// <summary>Only a real mount shows whether the device, the kernel and its security modules all allow it.</summary>
    private const string TestMount = """
        exec 3<>/dev/fuse && mount -i -n -c -t fuse -o "fd=3,rootmode=40000,user_id=$(id -u),group_id=$(id -g),allow_other" pryvd "$1"
        """;

    private static readonly string[] MountOnly = ["unshare", "--mount"];

    /// <summary>The account keeps its id, because programs such as nginx and PostgreSQL behave differently as root.</summary>
    private static readonly string[] WithUser = [.. MountOnly, "--user", "--map-current-user", "--keep-caps"];

    /// <summary>Returns null if FUSE cannot be mounted.</summary>
    public static async Task<DevNamespace?> FindAsync(bool allowsUserNamespace, CancellationToken stop)
    {
        if (await CanMountAsync(MountOnly, stop))
        {
            return new DevNamespace(MountOnly);
        }

        return allowsUserNamespace && await CanMountAsync(WithUser, stop) ? new DevNamespace(WithUser) : null;
    }

    /// <summary>
    /// Replaces this process with the same command in the namespace, and does not return. A process with threads cannot enter a
    /// user namespace in any other way.
    /// </summary>
    public void Enter()
    {
        using var command = new NativeStrings([
            .. prefix,
            .. DevNode.SelfCommand,
            .. Environment.GetCommandLineArgs().Skip(1),
            Flag,
        ]);
        _ = Execute(prefix[0], command.Pointer);
        throw new IOException($"{prefix[0]} could not be started: {Sys.LastError()}.");
    }

    private static async Task<bool> CanMountAsync(string[] prefix, CancellationToken stop)
    {
        try
        {
            var result = await new ChildProcess([.. prefix, "sh", "-c", TestMount, "sh", AppContext.BaseDirectory]).RunAsync(
                stop
            );
            return result.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            // unshare is not installed.
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "execvp", SetLastError = true)]
    private static extern int Execute([MarshalAs(UnmanagedType.LPUTF8Str)] string program, nint arguments);
}
