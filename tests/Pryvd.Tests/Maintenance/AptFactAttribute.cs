namespace Pryvd.Tests.Maintenance;

[AttributeUsage(AttributeTargets.Method)]
public sealed class AptFactAttribute : FactAttribute
{
    public AptFactAttribute() => Skip = File.Exists("/usr/bin/apt-get") ? null : "this machine has no apt";
}
