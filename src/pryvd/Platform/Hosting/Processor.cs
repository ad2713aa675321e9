using System.Runtime.InteropServices;

namespace Pryvd.Hosting;

internal static class Processor
{
    /// <summary>The architecture of this machine, in the notation that container images use.</summary>
    public static string Architecture { get; } = NameOf(RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant());

    /// <summary>Converts the name that .NET or uname gives an architecture.</summary>
    public static string NameOf(string architecture) =>
        architecture switch
        {
            "x64" or "x86_64" => "amd64",
            "aarch64" => "arm64",
            "loongarch64" => "loong64",
            _ => architecture,
        };
}
