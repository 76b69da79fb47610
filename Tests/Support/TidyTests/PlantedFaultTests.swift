import Testing

/// The quick build contains the planted faults, and users run it.
@Test("only tests can switch a planted fault on: the program itself only hands the node's fault on")
func plantedFaultsStayOff() throws {
    let assignment = LinePattern(#"plantedFault(?:: PlantedFault\?)?(?: =|:(?! PlantedFault\?)) (.+)"#)
    let lines = try TextFile.all(".swift", in: "Sources").flatMap(\.lines)
    #expect(Set(lines.flatMap(assignment.captures)) == ["node.plantedFault"])
}
