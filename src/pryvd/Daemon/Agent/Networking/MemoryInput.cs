using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Agent.Networking;

/// <summary>An in-memory file that supplies the standard input of a command run by the guard process.</summary>
internal sealed partial class MemoryInput(SafeFileHandle file) : IDisposable
{
    private const uint CloseOnExec = 1;

    public string Path => $"/proc/{Environment.ProcessId}/fd/{file.DangerousGetHandle()}";

    /// <exception cref="IOException">The file could not be created.</exception>
    public static MemoryInput Create(string text)
    {
        var descriptor = CreateFile("input", CloseOnExec);
        if (descriptor < 0)
        {
            throw new IOException($"A file in memory could not be created: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        var file = new SafeFileHandle(descriptor, ownsHandle: true);
        RandomAccess.Write(file, Encoding.UTF8.GetBytes(text), 0);
        return new MemoryInput(file);
    }

    public void Dispose() => file.Dispose();

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int CreateFile(string name, uint flags);
}
