namespace Pryvd.Guard;

/// <summary>Adapts calls of systemd-run to the installed version.</summary>
internal static class SystemdRun
{
    /// <summary>Returns the options that make systemd-run pass on a command's arguments unchanged.</summary>
    /// <remarks>
    /// From systemd 258 on, <c>systemd-run --scope</c> expands <c>${NAME}</c> in the arguments by default. The option that
    /// prevents this exists since 254, and older versions reject it. To detect support, this method searches the executable for
    /// the option's name. It does not run systemd-run to ask for the version, because the main thread must not wait for a child
    /// process.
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
