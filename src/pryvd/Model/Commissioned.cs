namespace Pryvd.Model;

/// <summary>
/// The group and tags stored for a node name, which also apply before the node joins and after it is removed (M4). Its variables
/// are in scope node/NAME.
/// </summary>
public sealed record Commissioned(string Name, string Group, TagSet Tags);
