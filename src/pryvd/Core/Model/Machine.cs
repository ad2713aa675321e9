namespace Pryvd.Model;

/// <summary>A machine that a discovery source lists or has listed.</summary>
/// <param name="Name">The node name under which the machine joins.</param>
/// <param name="Address">For display only. Empty if unknown.</param>
/// <param name="Tags">
/// Tags from the discovery source. The node gets them when the machine is approved to join the cluster.
/// </param>
/// <param name="MissingMs">When the machine disappeared from the list, in Unix milliseconds, or 0 while it is listed.</param>
public sealed record Machine(string Name, string Address, TagSet Tags, long MissingMs = 0)
{
    public const int MaxAddress = 300;

    public bool IsMissing => MissingMs > 0;

    /// <summary>Returns an error message, or null if the machine is valid.</summary>
    public string? Validate()
    {
        if (!Names.IsName(Name))
        {
            return $"'{Clip.To(Name, Names.MaxName)}' is not a valid machine name; use letters, digits and ._- (at most {Names.MaxName})";
        }

        return Address.Length > MaxAddress || Address.Any(char.IsControl)
            ? $"the address of machine {Name} is not a host name or an IP address"
            : Tags.Validate();
    }
}
