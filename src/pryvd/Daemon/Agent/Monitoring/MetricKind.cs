namespace Pryvd.Agent.Monitoring;

/// <summary>The kinds of metrics. The numeric values are stored in the metric file.</summary>
internal enum MetricKind : byte
{
    /// <summary>Cores in use.</summary>
    Cpu = 1,

    /// <summary>Memory in use, in bytes.</summary>
    Memory = 2,

    /// <summary>For a node, the disk space used in bytes. For an instance, disk I/O in bytes per second.</summary>
    Disk = 3,

    /// <summary>Bytes per second.</summary>
    Network = 4,

    /// <summary>Requests per second.</summary>
    Requests = 5,

    /// <summary>Errors per second.</summary>
    Errors = 6,

    /// <summary>Median request latency over the last minute, in seconds.</summary>
    Median = 7,

    /// <summary>95th percentile of request latency over the last minute, in seconds.</summary>
    Late = 8,

    /// <summary>99th percentile of request latency over the last minute, in seconds.</summary>
    Slow = 9,
}
