import Workloads

// Runs one workload N times and nothing else, so that `scripts/thresholds.py` can count its instructions. Without
// arguments it lists the workloads and the units per run.
let arguments = CommandLine.arguments.dropFirst()
if arguments.isEmpty {
    for workload in Workload.all { print(workload.name, workload.units) }
} else if arguments.count == 2, let workload = Workload.all.first(where: { $0.name == arguments.first }),
    let runs = Int(arguments.last ?? ""), runs > 0
{
    let run = workload.prepare()
    for _ in 0..<runs { run() }
} else {
    print("usage: Instructions [WORKLOAD RUNS]")
}
