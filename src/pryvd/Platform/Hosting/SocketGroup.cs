using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>The group whose members may use the local socket.</summary>
[SupportedOSPlatform("linux")]
internal static class SocketGroup
{
    /// <summary>The socket's group if none is configured and this group exists.</summary>
    public const string Default = "pryvd";

    private static readonly Lock OneAtATime = new();

    /// <summary>Returns the gid, or null if the group does not exist.</summary>
    public static uint? Find(string name)
    {
        lock (OneAtATime)
        {
            // The C struct group begins with two pointers (name and password), followed by the gid.
            var record = Libc.FindGroup(name);
            return record == 0 ? null : (uint)Marshal.ReadInt32(record, 2 * nint.Size);
        }
    }

    /// <summary>Sets the socket's group to the configured one, or to the default group if that exists.</summary>
    /// <exception cref="StartupException">The configured group does not exist or cannot be set.</exception>
    public static void Apply(string path, string? configured)
    {
        var group = Find(configured ?? Default);
        if (group is null && configured is not null)
        {
            throw new StartupException(
                $"The group '{configured}' of the socket does not exist. Create it (groupadd {configured}), or set socket_group."
            );
        }

        // Without privileges, setting the default group may fail. The socket then keeps the daemon's own group.
        if (group is { } id && Libc.ChangeOwner(path, uint.MaxValue, id) != 0 && configured is not null)
        {
            throw new StartupException(
                $"The group of the socket cannot be set to '{configured}': {Libc.LastError()}. Start as root or as a member of that group."
            );
        }
    }
}
