using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// Keeps the engine from seeing that a container has exited, and so from removing its network. The kernel reports the exit of a pid
/// namespace's first process only after all others have been reaped. This class leaves an exited child of its own there, which the
/// kernel reaps if this process dies.
/// </summary>
internal sealed unsafe class ExitDelay : IDisposable
{
    private const int SignalSetWords = 16;

    private readonly int _child;

    private ExitDelay(int child) => _child = child;

    /// <summary>Returns null if the process has exited, or if its container could trace the child, which starts with the node's rights.</summary>
    public static ExitDelay? TryCreate(int pid)
    {
        try
        {
            if (MayTrace(pid))
            {
                return null;
            }

            using var own = Descriptor.OpenPath("/proc/self/ns/pid", Posix.ReadOnly);
            using var space = Descriptor.OpenPath($"/proc/{pid}/ns/pid", Posix.ReadOnly);
            return StartChild(space.Number, own.Number) is > 0 and var child ? new ExitDelay(child) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        const int anyKind = 0x40000000;
        _ = ((delegate* unmanaged<int, int*, int, int>)Find("waitpid"))(_child, null, anyKind);
    }

    private static bool MayTrace(int pid)
    {
        const string bound = "CapBnd:";
        const int trace = 19;
        var line = File.ReadLines($"/proc/{pid}/status").First(line => line.StartsWith(bound, StringComparison.Ordinal));
        return (Convert.ToUInt64(line[bound.Length..].Trim(), 16) & (1UL << trace)) != 0;
    }

    /// <summary>
    /// Between the two calls of setns, this thread cannot start threads, so only function pointers are called, for which the runtime
    /// needs none. The child shares this process's memory, and so must not run a signal handler.
    /// </summary>
    private static int StartChild(int space, int own)
    {
        const int stackBytes = 4096;
        const int sharesMemory = 0x100;
        const int waitsForExit = 0x4000;
        const int setMask = 2;
        var enter = (delegate* unmanaged<int, int, int>)Find("setns");
        var clone = (delegate* unmanaged<nint, byte*, int, nint, int>)Find("clone");
        var mask = (delegate* unmanaged<int, long*, long*, int>)Find("sigprocmask");
        var exit = Find("_exit");
        var stack = stackalloc byte[stackBytes];
        var all = stackalloc long[SignalSetWords];
        var before = stackalloc long[SignalSetWords];
        new Span<long>(all, SignalSetWords).Fill(-1);

        _ = mask(setMask, all, before);
        var child = enter(space, 0) == 0 ? clone(exit, stack + stackBytes, sharesMemory | waitsForExit, 0) : -1;
        if (enter(own, 0) != 0)
        {
            Environment.FailFast("A thread could not leave the pid namespace of a container.");
        }

        _ = mask(setMask, before, null);
        return child;
    }

    private static nint Find(string function) => NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), function);
}
