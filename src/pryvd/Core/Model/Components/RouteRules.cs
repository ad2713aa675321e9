namespace Pryvd.Model.Components;

/// <summary>What a proxy does with a request before it passes it to the route's service. A visitor must pass every check.</summary>
public sealed record RouteRules
{
    public static readonly RouteRules None = new();

    /// <summary>The users who may log in, each as the line USER:HASH of an htpasswd file. Empty if there is no login.</summary>
    public IReadOnlyList<string> Login { get; init; } = [];

    /// <summary>The addresses and networks of the visitors who are admitted. Empty admits all.</summary>
    public IReadOnlyList<string> Allow { get; init; } = [];

    /// <summary>Whether the service gets the path without the route's own path.</summary>
    public bool StripsPrefix { get; init; }

    public ForwardAuth? ForwardAuth { get; init; }

    public bool IsRestricted => Login.Count + Allow.Count > 0 || ForwardAuth is not null;

    public bool Equals(RouteRules? other) =>
        other is not null
        && (StripsPrefix, ForwardAuth) == (other.StripsPrefix, other.ForwardAuth)
        && Login.SequenceEqual(other.Login)
        && Allow.SequenceEqual(other.Allow);

    public override int GetHashCode() => HashCode.Combine(Login.Count, Allow.Count, StripsPrefix, ForwardAuth);
}

/// <summary>The service that a proxy asks whether a request may pass. Only a status of 2xx admits it.</summary>
/// <param name="Route">The route of that service, such as auth.example.com or example.com/oauth2.</param>
public sealed record ForwardAuth(string Route)
{
    /// <summary>The path that the proxy requests from the service, with an optional query.</summary>
    public string Path { get; init; } = "/";

    /// <summary>The headers of the answer that the protected service gets. Visitors cannot set them.</summary>
    public IReadOnlyList<string> Headers { get; init; } = [];

    public string Host => Route.Split('/')[0];

    public bool Equals(ForwardAuth? other) =>
        other is not null && (Route, Path) == (other.Route, other.Path) && Headers.SequenceEqual(other.Headers);

    public override int GetHashCode() => HashCode.Combine(Route, Path);
}
