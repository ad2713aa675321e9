namespace Pryvd.Guard;

/// <summary>Adapts calls of systemd-run to the installed version.</summary>
internal static class SystemdRun
{
    /// <summary>Returns the options that make systemd-run pass on a command's arguments unchanged.</summary>
    /// <remarks>
    /// From systemd 258 on, <c>systemd-run --scope</c> expands <c>${NAME}</c> in arguments. The option that turns this off exists
    /// since 254, and older versions reject it. Support is detected by searching the executable for the option's name, because
    /// the main thread must not wait for a child process.
    /// </remarks>
    public static string[] LiteralArgumentOptions(string executable)
    {
        try
        {
            var hasOption = File.ReadAllBytes(executable).AsSpan().IndexOf("expand-environment"u8) >= 0;
            return hasOption ? ["--expand-environment=no"] : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new GuardException(
                $"Cannot read {executable}, which applies the instance's resource limits: {failure.Message}"
            );
        }
    }
}
