namespace Pryvd.Agent.Monitoring;

/// <summary>The resource usage of a program. Unknown values are NaN.</summary>
/// <param name="Cpu">CPU seconds since its start.</param>
/// <param name="Memory">Bytes currently in use.</param>
/// <param name="Disk">Total bytes read and written.</param>
internal readonly record struct Usage(double Cpu, double Memory, double Disk);
