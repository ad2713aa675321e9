namespace Pryvd.Model;

/// <summary>
/// The group and tags stored for a node name. They exist before the node joins and remain after it is removed. The node's
/// variables are in the scope node/NAME.
/// </summary>
public sealed record Commissioned(string Name, string Group, TagSet Tags);
