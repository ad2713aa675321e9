using EndToEnd.Faults.Lab;

namespace EndToEnd.Components;

/// <summary>
/// A test that needs the real Pryv.io, which is not part of this project. PRYV_CORE names its archive; examples/pryv.io/README.md
/// explains how to build it.
/// </summary>
public sealed class PryvFactAttribute : FactAttribute
{
    public PryvFactAttribute() =>
        Skip = File.Exists(Archive)
            ? LabNeeds.FindSkipReason(["ip", "nft", "nginx", "python3", "curl", "restic"])
            : $"no Pryv.io archive at '{Archive}': build one as examples/pryv.io/README.md describes, and run make e2e-pryv PRYV_CORE=core.tar.gz";

    public static string Archive => Environment.GetEnvironmentVariable("PRYV_CORE") ?? "";
}
