namespace Pryvd.Tests.Outside;

/// <summary>The language of a third-party client.</summary>
internal enum OutsideLanguage
{
    Python,
    Node,
}
