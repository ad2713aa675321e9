namespace EndToEnd.Components.Databases;

/// <summary>A replicated database, with a client that writes and reads numbers.</summary>
internal interface IDatabase
{
    /// <summary>The name of the database's component.</summary>
    string Component { get; }

    /// <summary>The path of the component file, relative to the examples folder.</summary>
    string Example { get; }

    /// <summary>Whether a follower that starts without its primary can report its replication position.</summary>
    bool KnowsPositionAtRest { get; }

    /// <returns>True if the write was acknowledged and is also on another node.</returns>
    Task<bool> WriteAsync(string address, int port, long number);

    /// <summary>Returns all stored numbers.</summary>
    Task<IReadOnlySet<long>> ReadAsync(string address, int port);
}
