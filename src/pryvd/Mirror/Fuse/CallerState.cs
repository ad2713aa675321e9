using System.Globalization;

namespace Pryvd.Mirror.Fuse;

internal static class CallerState
{
    /// <summary>Whether a thread is exiting, or has a pending SIGKILL. The kernel turns every fatal signal into that one.</summary>
    public static bool IsKilled(uint thread)
    {
        const int flagsField = 6;
        const int pendingSignalsField = 28;
        const ulong exiting = 0x4;
        const ulong kill = 1 << 8;
        try
        {
            var stat = File.ReadAllText($"/proc/{thread}/task/{thread}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return (ulong.Parse(fields[flagsField], CultureInfo.InvariantCulture) & exiting) != 0
                || (ulong.Parse(fields[pendingSignalsField], CultureInfo.InvariantCulture) & kill) != 0;
        }
        catch (IOException)
        {
            // The caller is the kernel, or has started an asynchronous write and ended.
            return false;
        }
    }
}
