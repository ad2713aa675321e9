using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Benchmarks.Products;

/// <summary>Removes the environment variables that configure pryvd or etcd, so that both run with their defaults.</summary>
internal static class CleanEnvironment
{
    private static readonly string[] Prefixes = ["PRYVD_", "ETCD_"];

    public static void Apply(ProcessStartInfo start)
    {
        foreach (
            var name in start.Environment.Keys.Where(k => Prefixes.Any(p => k.StartsWith(p, StringComparison.Ordinal))).ToList()
        )
        {
            start.Environment.Remove(name);
        }

        // The .NET runtime may not be installed system-wide.
        start.Environment["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
    }
}
