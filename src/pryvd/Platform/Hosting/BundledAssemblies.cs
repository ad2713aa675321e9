using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Pryvd.Hosting;

/// <summary>
/// A managed package is one file, from which the runtime loads each assembly at its first use. That fails once an upgrade has
/// replaced the file, so a process that outlives upgrades without a bind mount loads its assemblies in advance.
/// </summary>
internal static class BundledAssemblies
{
    /// <summary>Loads everything that the assembly refers to. Does nothing in the native program and in a development build.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A reference that was trimmed is never loaded.")]
    public static void LoadReferencesOf(Assembly root)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported || File.Exists(Path.Combine(AppContext.BaseDirectory, "pryvd.dll")))
        {
            return;
        }

        HashSet<string?> seen = [];
        var pending = new Queue<Assembly>([root]);
        while (pending.TryDequeue(out var assembly))
        {
            foreach (var name in assembly.GetReferencedAssemblies().Where(name => seen.Add(name.Name)))
            {
                if (TryLoad(name) is { } loaded)
                {
                    pending.Enqueue(loaded);
                }
            }
        }
    }

    private static Assembly? TryLoad(AssemblyName name)
    {
        try
        {
            return Assembly.Load(name);
        }
        catch (FileNotFoundException)
        {
            // Facades also refer to optional packages.
            return null;
        }
    }
}
